#!/bin/bash
# Runs selftest.sh inside the host of vm.sh, which has cgroup v2 under systemd. Leaves only the base image.
#
#     test/rig/selftest-vm.sh
set -euo pipefail
cd "$(dirname "$(readlink -f "$0")")/../.."
export RIG=${RIG:-rigt}
vm=test/rig/vm.sh
trap '$vm down' EXIT
trap 'exit 130' HUP INT PIPE TERM

$vm up
tar -cf - test/rig scripts/test-image.sh | $vm exec tar -C /root -xf -
$vm exec sh -c 'test -f /sys/fs/cgroup/cgroup.controllers && uname -sr && dockerd --version'
$vm exec /root/test/rig/selftest.sh
