# HOME_CELL is the host with the data. SQL is the migration, and GREETING is a file that only the new version has.
x-client: &client
  image: skep-test/postgres:1
  stop_grace_period: 1s
  tmpfs: [/var/lib/postgresql/data]
  environment:
    PGHOST: db
    PGUSER: postgres
    PGPASSWORD: ${DB_PASSWORD}

services:
  db:
    image: skep-test/postgres:1
    environment:
      POSTGRES_PASSWORD: ${DB_PASSWORD}
    volumes: [data:/var/lib/postgresql/data]
    ports: ['${PORT}:5432']
    healthcheck:
      test: [CMD, pg_isready, -h, 127.0.0.1]
      # Frequent enough that a check starts at the same moment as the pause.
      interval: 500ms
      timeout: 20s
      retries: 200
    deploy:
      placement:
        constraints: ['node.hostname == ${HOME_CELL}']
  migrate:
    <<: *client
    command: [psql, -v, ON_ERROR_STOP=1, -c, '${SQL}']
    restart: 'no'
    depends_on:
      db: { condition: service_healthy }
  web:
    <<: *client
    command: [sleep, '99999']
    restart: always
    configs: [greeting]
    depends_on:
      migrate: { condition: service_completed_successfully }

volumes:
  data:

configs:
  greeting:
    content: ${GREETING}
