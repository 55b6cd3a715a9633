# The harder cases: a volume for each slot, one for each node, and a port of the host.
version: "3.8"
x-writer: &writer
  image: skep-test/busybox:1
  command: [sh, -c, "echo start >>/data/starts; exec sleep 99999"]
  stop_signal: SIGKILL
services:
  slot:
    <<: *writer
    volumes: ["slots:/data"]
    deploy: {replicas: 2, endpoint_mode: dnsrr}
  node:
    <<: *writer
    volumes: ["nodes:/data"]
    deploy: {mode: global, endpoint_mode: dnsrr}
  port:
    image: skep-test/busybox:1
    command: [httpd, -f, -p, "8080", -h, /www]
    stop_signal: SIGKILL
    ports: [{target: 8080, published: 9100, mode: host}]
    deploy: {mode: global, endpoint_mode: dnsrr}
volumes:
  slots: {name: "extra_slot-{{.Task.Slot}}"}
  nodes:
