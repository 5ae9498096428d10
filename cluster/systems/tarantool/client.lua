-- Client program for Tarantool: calls the function `execute` of server.lua at the master.
-- docs/how-to/client-programs.md describes the protocol between the harness and this program.

local fiber = require('fiber')
local json = require('json')
local net_box = require('net.box')

-- Errors that mean that the transaction had no effect.
local REFUSALS = {
    [box.error.READONLY] = true,
    [box.error.LOADING] = true,
    [box.error.NO_SUCH_PROC] = true,
    [box.error.TRANSACTION_CONFLICT] = true,
    [box.error.SYNC_QUORUM_TIMEOUT] = true,
    [box.error.SYNC_ROLLBACK] = true,
}

local function write_line(fields)
    io.stdout:write(json.encode(fields), '\n')
    io.stdout:flush()
end

local greeting = json.decode(io.read())
local seconds = greeting.deadline_ms / 1000
local connection

local function outcome(operation)
    -- Reading stdin blocks the event loop. Yield, so that the loop notices a closed connection and updates
    -- its clock.
    fiber.sleep(0.001)
    if connection == nil or not connection:is_connected() then
        connection = net_box.connect(greeting.ip .. ':3301', { connect_timeout = seconds })
        if not connection:is_connected() then
            return { type = 'fail', error = tostring(connection.error) }
        end
    end
    local arguments = { greeting.workload, operation.f, operation.key, operation.value }
    local is_ok, result = pcall(connection.call, connection, 'execute', arguments, { timeout = seconds })
    if not is_ok then
        local is_refused = operation.f == 'read' or REFUSALS[result.code]
        return { type = is_refused and 'fail' or 'info', error = tostring(result) }
    end
    if operation.f == 'cas' and result == false then
        return { type = 'mismatch', error = 'another value was there' }
    end
    return { type = 'ok', value = result }
end

write_line({ ready = true })
for line in io.lines() do
    local operation = json.decode(line)
    local fields = outcome(operation)
    -- Lua would print a large number with an exponent.
    fields.id = tonumber64(line:match('"id":(%d+)')) + 0ULL
    write_line(fields)
end
os.exit(0)
