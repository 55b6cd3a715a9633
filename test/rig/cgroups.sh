#!/bin/bash
# The control groups of the rig's hosts, for cgroup v1 and v2. Sourced by host.sh.
#
# A host has the group $RIG/HOST in each hierarchy, and sees it as the root. Version 1 has one hierarchy for each
# controller. Version 2 has only one, and a group there holds either processes or groups with limits. So the host's own
# processes are in $RIG/HOST/init, beside the groups that its Docker makes.
cgroups=/sys/fs/cgroup

is_v2() { [ -f "$cgroups/cgroup.controllers" ]; }

hierarchies() {
  local folder
  if is_v2; then
    echo "$cgroups"
    return 0
  fi
  for folder in "$cgroups"/*/; do
    folder=${folder%/}
    if [ ! -L "$folder" ] && [ -f "$folder/cgroup.procs" ]; then echo "$folder"; fi
  done
}

# Prints why this machine cannot give hosts their groups, or nothing.
cgroups_obstacle() {
  if ! is_v2; then
    [ -d "$cgroups/freezer" ] || echo "$cgroups has neither cgroup v2 nor the freezer of cgroup v1"
  elif [ ! -w "$cgroups/cgroup.subtree_control" ]; then
    echo "$cgroups is read-only (in a container: run it privileged)"
  elif [ -f "$cgroups/cgroup.type" ] && [ -n "$(cat "$cgroups/cgroup.procs")" ]; then
    # Only the machine's real root, which has no type, may hold processes beside groups with limits.
    echo "$cgroups is the group of a container and holds processes: run the container with --cgroupns=host"
  fi
}

# Version 2: lets the groups below this one have limits. One by one, because a kernel may refuse a single controller.
hand_down() { # FOLDER
  local controller available
  read -ra available <"$1/cgroup.controllers"
  for controller in "${available[@]}"; do
    case $controller in cpu | cpuset | io | memory | pids) echo "+$controller" >"$1/cgroup.subtree_control" ;; esac
  done
}

# Version 1: a cpuset is unusable until both are filled in.
fill_cpuset() { # FOLDER
  local file
  for file in cpuset.cpus cpuset.mems; do
    [ -n "$(cat "$1/$file")" ] || cat "${1%/*}/$file" >"$1/$file"
  done
  echo 1 >"$1/cgroup.clone_children"
}

make_cgroups() { # HOST
  local top folder
  for top in $(hierarchies); do
    for folder in "$top/$RIG" "$top/$RIG/$1"; do
      mkdir -p "$folder"
      if is_v2; then hand_down "${folder%/*}"; fi
      if [ "$top" = "$cgroups/cpuset" ]; then fill_cpuset "$folder"; fi
    done
  done
}

# Moves this process to what becomes the root of the host's cgroup namespace.
enter_top_cgroups() { # HOST
  local top
  for top in $(hierarchies); do echo 0 >"$top/$RIG/$1/cgroup.procs" || return 1; done
}

# Moves this process to where the host's own processes are.
enter_cgroups() { # HOST
  if is_v2; then enter_top_cgroups "$1/init"; else enter_top_cgroups "$1"; fi
}

# The first process of a host calls this, once it has its cgroup namespace.
make_room_for_docker() { # HOST
  is_v2 || return 0
  mkdir "$cgroups/$RIG/$1/init" && enter_cgroups "$1" && hand_down "$cgroups/$RIG/$1"
}

remove_cgroups() { # [HOST]: or the whole rig's
  local top folder
  for top in $(hierarchies); do
    folder=$top/$RIG${1:+/$1}
    [ ! -d "$folder" ] || find "$folder" -depth -type d -exec rmdir {} \; 2>/dev/null
  done
}

# From inside the cgroup namespace: the host sees its own part of each hierarchy and nothing else.
mount_cgroups() { # ROOT
  local top
  if is_v2; then
    mount -t cgroup2 cgroup2 "$1$cgroups"
    return
  fi
  mount -t tmpfs -o mode=755,size=1m tmpfs "$1$cgroups"
  for top in $(hierarchies); do
    mkdir "$1$top"
    case ${top##*/} in
      unified) mount -t cgroup2 cgroup2 "$1$top" ;;
      systemd) mount -t cgroup -o none,name=systemd cgroup "$1$top" ;;
      *) mount -t cgroup -o "${top##*/}" cgroup "$1$top" ;;
    esac
  done
}

freezer_of() { if is_v2; then echo "$cgroups/$RIG/$1/cgroup.freeze"; else echo "$cgroups/freezer/$RIG/$1/freezer.state"; fi; }
freeze_host() { if is_v2; then echo 1; else echo FROZEN; fi >"$(freezer_of "$1")"; }
thaw_host() {
  [ -e "$(freezer_of "$1")" ] || return 0
  if is_v2; then echo 0; else echo THAWED; fi >"$(freezer_of "$1")"
}
# Under cgroup v1, a paused container outlives SIGKILL until it is thawed.
thaw_containers() {
  local file
  is_v2 || find "$(dirname "$(freezer_of "$1")")" -name freezer.state 2>/dev/null | while read -r file; do
    { echo THAWED >"$file"; } 2>/dev/null || true
  done
}
is_frozen() { ! grep -qxE '0|THAWED' "$(freezer_of "$1")"; }

# Gives the hosts the combined CPU share of this many busy processes. The file is missing if the kernel lacks the
# controller.
weigh_hosts() { # PROCESSES [HOST]
  local file=$cgroups/cpu/$RIG/${2:-.}/cpu.shares one=1024
  if is_v2; then file=$cgroups/$RIG/${2:-.}/cpu.weight one=100; fi
  [ ! -e "$file" ] || echo $(($1 * one)) >"$file"
}

limit_memory() { # HOST SIZE
  local file=$cgroups/memory/$RIG/$1/memory.limit_in_bytes
  if is_v2; then file=$cgroups/$RIG/$1/memory.max; fi
  echo "$2" >"$file"
}
