-- A Tarantool instance with synchronous spaces, and the function that client.lua calls.
-- Arguments: this node's address, a comma-separated list of all addresses, and the node's directory.

local fiber = require('fiber')
local fio = require('fio')
local socket = require('socket')

local ip, ips, data = arg[1], arg[2]:split(','), arg[3]
local is_master = ip == ips[1]
local majority = math.floor(#ips / 2) + 1
local is_new = #fio.glob(data .. '/*.snap') == 0

local peers = {}
for index, peer in ipairs(ips) do
    peers[index] = peer .. ':3301'
end

box.cfg({
    listen = ip .. ':3301',
    work_dir = data,
    read_only = not is_master,
    replication = peers,
    -- A new replica set needs all nodes. On later starts, a node must not wait long for a peer that is
    -- down.
    replication_connect_quorum = is_new and #ips or majority,
    replication_connect_timeout = is_new and 60 or 1,
    replication_timeout = 0.25,
    replication_synchro_quorum = majority,
    -- Shorter than a client's deadline, so that the client learns of a rollback.
    replication_synchro_timeout = 0.7,
    wal_mode = os.getenv('WAL_MODE'),
    checkpoint_interval = tonumber(os.getenv('CHECKPOINT_INTERVAL')),
    -- By default, Tarantool sends usage statistics to its vendor.
    feedback_enabled = false,
})

if is_master then
    box.once('schema', function()
        box.schema.user.grant('guest', 'super')
        for _, name in ipairs({ 'objects', 'barrier' }) do
            box.schema.space.create(name, { is_sync = true, engine = os.getenv('ENGINE') }):create_index('key')
        end
    end)
end

local function get(key, default)
    local tuple = box.space.objects:get(key)
    return tuple == nil and default or tuple[2]
end

local function append(key, element)
    local list = get(key, {})
    table.insert(list, element)
    box.space.objects:replace({ key, list })
end

-- Each function returns the result of the operation. `empty` is the value of an object before its first
-- update.
local functions = { add = append, append = append }

function functions.read(key, _, empty)
    return get(key, empty)
end

function functions.write(key, value)
    box.space.objects:replace({ key, value })
end

function functions.cas(key, values)
    if get(key, box.NULL) ~= values[1] then
        return false
    end
    box.space.objects:replace({ key, values[2] })
end

function functions.txn(_, steps)
    for _, step in ipairs(steps) do
        if step[1] == 'r' then
            step[3] = get(step[2], {})
        else
            append(step[2], step[3])
        end
    end
    return steps
end

function execute(workload, f, key, value)
    if box.info.ro then
        box.error(box.error.READONLY)
    end
    local empty = (workload == 'set' or workload == 'append') and {} or box.NULL
    if workload == 'register/plain' and f == 'read' then
        return get(key, empty)
    end
    return box.atomic(function()
        -- The write makes this transaction commit after all transactions that it may have read from, or
        -- roll back with them.
        box.space.barrier:replace({ 0 })
        return functions[f](key, value, empty)
    end)
end

while box.space.barrier == nil or box.space.barrier.index.key == nil do
    fiber.sleep(0.02)
end

-- Serve the role over the Redis protocol, so that the harness does not have to start a program for each
-- probe.
socket.tcp_server(ip, 3302, function(connection)
    while (connection:read('ROLE\r\n') or '') ~= '' do
        connection:write(box.info.ro and '+replica\r\n' or '+master\r\n')
    end
end)
