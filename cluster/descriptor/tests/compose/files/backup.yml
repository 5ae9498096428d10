# The container, its user and its database have the same name. Only one service is a server.
services:
  db:
    image: postgres:16
    container_name: postgres
    environment:
      POSTGRES_USER: postgres
      POSTGRES_PASSWORD: postgres
    healthcheck:
      test: ["CMD", "pg_isready", "-U", "postgres", "-h", "postgres"]
    volumes: ["data:/var/lib/postgresql/data"]
  backup:
    image: postgres:16
    command: sh -c "pg_dump -h db -U postgres > /backup/all.sql"
    volumes: ["data:/var/lib/postgresql/data"]
  test-db:
    image: postgres:16
    profiles: [test]

volumes:
  data:
