# nginx plays Traefik: it has port 80 of every host, and finds the services by name.
version: "3.8"
services:
  nginx:
    image: skep-test/nginx:1
    ports: [{target: 80, published: 80, mode: host}]
    configs: [{source: sites, target: /etc/nginx/conf.d/default.conf}]
    networks: [public]
    deploy: {mode: global, endpoint_mode: dnsrr}
configs:
  sites: {file: ./sites.conf}
networks:
  public: {external: true}
