# The application for scenario 43, which writes DB_PASSWORD to the .env next to this file.
services:
  proxy:
    image: skep-test/nginx:1
    pull_policy: never
    restart: unless-stopped
    ports:
      - "8080:80"
    volumes:
      - ./nginx.conf:/etc/nginx/nginx.conf:ro
    healthcheck:
      test: nc 127.0.0.1 80 </dev/null
      interval: 2s
      start_period: 120s
      start_interval: 2s
    depends_on:
      web:
        condition: service_healthy
    deploy:
      update_config: &quick
        delay: 1s
        monitor: 3s

  web:
    image: skep-test/postgres:1
    pull_policy: never
    restart: unless-stopped
    init: true
    command: sh /www/start
    environment:
      VERSION: one
      DATABASE_URL: postgres://postgres:${DB_PASSWORD}@db/postgres
      REDIS_HOST: redis
    volumes:
      - ./www:/www:ro
    tmpfs: /var/lib/postgresql/data
    healthcheck:
      test: nc 127.0.0.1 8000 </dev/null
      interval: 2s
      start_period: 120s
      start_interval: 2s
    depends_on:
      db:
        condition: service_healthy
      redis:
        condition: service_healthy
    deploy:
      replicas: 3
      update_config: *quick

  worker:
    image: skep-test/redis:1
    pull_policy: never
    restart: unless-stopped
    init: true
    command: sh -c 'while :; do redis-cli -h redis -r 100 BLMOVE queue done LEFT RIGHT 1 >/dev/null || sleep 1; done'
    tmpfs: /data
    depends_on:
      - redis

  db:
    image: skep-test/postgres:1
    pull_policy: never
    restart: unless-stopped
    environment:
      POSTGRES_PASSWORD: ${DB_PASSWORD:?}
    volumes:
      - db-data:/var/lib/postgresql/data
    healthcheck:
      test: ["CMD-SHELL", "pg_isready -U postgres"]
      interval: 5s
      start_period: 60s

  redis:
    image: skep-test/redis:1
    pull_policy: never
    restart: unless-stopped
    command: redis-server --protected-mode no --appendonly yes --appendfsync always
    volumes:
      - redis-data:/data
    healthcheck:
      test: ["CMD", "redis-cli", "ping"]
      interval: 5s
      start_period: 60s

volumes:
  db-data:
  redis-data:
