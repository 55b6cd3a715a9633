version: "3.8"
services:
  web:
    image: skep-test/postgres:1
    command: [sh, -c, "echo web >/tmp/index.html; exec httpd -f -p 8080 -h /tmp"]
    stop_signal: SIGKILL
    environment: {DB_HOST: db, PRICE: "5 $$ each"}
    volumes: [{type: tmpfs, target: /var/lib/postgresql/data}]
    secrets: [db_password]
    configs: [{source: order, target: /tmp/cgi-bin/order, mode: 0555}]
    networks: [public, default]
    deploy:
      replicas: 3
      endpoint_mode: dnsrr
      labels:
        traefik.http.routers.shop.rule: Host(`shop.test`)
        traefik.http.services.shop.loadbalancer.server.port: "8080"
  probe:
    image: skep-test/busybox:1
    command: [httpd, -f, -p, "8080", -h, /www]
    stop_signal: SIGKILL
    networks: [public, default]
    deploy:
      mode: global
      endpoint_mode: dnsrr
      labels:
        traefik.http.routers.probe.rule: Host(`probe.test`)
        traefik.http.services.probe.loadbalancer.server.port: "8080"
  db:
    image: skep-test/postgres:1
    command: [sh, -c, "POSTGRES_PASSWORD=$$(cat /run/secrets/db_password) exec /entrypoint postgres"]
    secrets: [db_password]
    volumes: ["data:/var/lib/postgresql/data"]
    deploy:
      endpoint_mode: dnsrr
      placement: {constraints: [node.hostname == h2]}
volumes:
  data:
secrets:
  db_password: {external: true}
configs:
  order: {file: ./order}
networks:
  public: {external: true}
