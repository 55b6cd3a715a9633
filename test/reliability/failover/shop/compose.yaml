name: shop
x-skep: { failover: 3m }
services:
  web:
    image: skep-test/mariadb:1
    command: httpd -f -p 8080 -h /www
    init: true
    restart: unless-stopped
    ports: ['8080:8080']
    tmpfs: [/var/lib/mysql]
    volumes: ['uploads:/uploads', './www:/www:ro']
  notes:
    image: skep-test/sqlite:1
    command: httpd -f -p 8081 -h /www
    init: true
    restart: unless-stopped
    ports: ['8081:8081']
    volumes: ['sqlite:/sqlite', './www:/www:ro']
  db:
    image: skep-test/mariadb:1
    command: mariadbd --no-defaults --datadir=/var/lib/mysql --skip-grant-tables --skip-name-resolve --innodb-log-file-size=4M
    restart: unless-stopped
    volumes: ['mariadb:/var/lib/mysql']
  cache:
    image: skep-test/redis:1
    command: redis-server --protected-mode no --appendonly yes --appendfsync always
    restart: unless-stopped
    volumes: ['redis:/data']
  # A client on every host that waits for the database and sends nothing.
  waiter:
    image: skep-test/mariadb:1
    command: sh -c 'while sleep 5; do mariadb --connect-timeout=3 -h db -e "SELECT SLEEP(86400)"; done'
    init: true
    restart: unless-stopped
    tmpfs: [/var/lib/mysql]
    deploy: { mode: global }
volumes:
  uploads:
  sqlite:
  mariadb:
  redis:
