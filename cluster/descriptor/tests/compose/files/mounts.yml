services:
  mydb-a: &db
    image: me/mydb:1.2
    hostname: a.db.local
    entrypoint: /start.sh
    command: --join a.db.local:7000 --log "$${LEVEL} 1"
    env_file: [mounts/db.env, { path: mounts/no.env, required: false }]
    volumes:
      - ./mounts/start.sh:/start.sh:ro
      - ./mounts/conf:/etc/mydb
      - /var/lib/mydb
      - ./mounts/logs:/var/log/mydb
    secrets: [token]
    configs: [{ source: limits, target: /etc/limits.ini }]
    ports: ["7000-7030"]
    stop_signal: SIGHUP
    ulimits: { nofile: 1000 }
  mydb-b:
    <<: *db
    hostname: b.db.local
    command: --join a.db.local:7000 --log "$${LEVEL} 2"
  mydb-c:
    <<: *db
    hostname: c.db.local
    command: [--join, "a.db.local:7000", --log, "$${LEVEL} 3"]

  setup-users:
    image: me/mydb:1.3
    user: root
    environment: [MYDB_CONFIRM=yes]
    working_dir: /tmp
    command: mydb -c 'create user x'

secrets:
  token: { file: ./mounts/token.txt }
configs:
  limits: { content: "connections = {many}" }
