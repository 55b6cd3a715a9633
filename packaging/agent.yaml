# Skep agent configuration. Only the name is required. Do not change it after the first start.
# See docs/reference/settings.md for all settings. To apply changes, run systemctl restart skep (without systemd, stop
# the agent and run install.sh). For cell.allow... and cell.devices, systemctl reload skep is enough.
name: host

# This host's address. The first server creates the cluster, and other hosts join with a token (docs/guides/security.md):
# address: 10.0.0.1
# join: [10.0.0.1:7400]
# tokenFile: /etc/skep/token

# Default values:
# address: 127.0.0.1
# ports: { api: 7400, etcdClient: 7401, etcdPeer: 7402 }
# dataDir: /var/lib/skep
# socket: /run/skep/skep.sock
# logLevel: info
# explain: false
# cell:
#   zone: default
#   containers: 250
#   services: true
#   hostPorts: { from: 20000, to: 29999 }
