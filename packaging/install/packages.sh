# shellcheck shell=sh disable=SC2034,SC2153 # the parts share their variables; install.sh loads them all
# Installs Debian packages with apt-get, only if something is missing. It notes their names first, so that the removal
# knows them even if this run is killed.

# apt_install KIND NAME...: KIND is `package`, or `build-package` for one that is removed after the build. Fails the
# step if apt-get fails.
apt_install() {
  apt_try "$@" || {
    shift
    apt_failed "$@"
  }
}

# apt_try KIND NAME...: false when apt-get fails.
apt_try() {
  kind=$1
  shift
  plan_install "$kind" "$@" || { apt_get update && plan_install "$kind" "$@"; } || return 1
  apt_get install "$@" || retry_install "$@" || {
    forget_absent "$kind"
    return 1
  }
  # dpkg syncs the files of a package, but not what its scripts write.
  sync -f /etc /var/lib/dpkg
}

# apt_download NAME: saves one package in $WORK/NAME, without its dependencies.
apt_download() (
  mkdir -p "$WORK/$1" && cd "$WORK/$1" || exit 1
  apt_get download "$1" || { apt_get update && apt_get download "$1"; }
)

apt_failed() {
  fail "apt-get could not install $*" \
    "check that 'apt-get install $*' works here (network, /etc/apt/sources.list), then run this again" "$WORK/apt.log"
}

# Records the new packages. For an upgrade, the third word of the line is the old version in brackets.
plan_install() {
  plan_kind=$1
  shift
  apt_get install -s "$@" || return 1
  awk '$1 == "Inst" && $3 !~ /^\[/ { print $2 }' "$WORK/apt.log" >"$WORK/new-packages"
  while read -r package; do made "$plan_kind" "$package"; done <"$WORK/new-packages"
}

retry_install() {
  if grep -q 'dpkg was interrupted' "$WORK/apt.log"; then finish_packages; fi
  apt_get update && apt_get install "$@"
}

# Configures packages that a killed run left unpacked, after waiting for any installation in progress.
finish_packages() {
  if ! have dpkg; then return 0; fi
  within 120 packages_settled || true
  if ! packages_whole; then
    fail 'could not configure partially installed packages' "for details: dpkg --configure -a" "$WORK/apt.log"
  fi
}

packages_whole() { [ -z "$(dpkg --audit 2>&1)" ]; }

# packages_settled: fails while another process holds dpkg's lock, and succeeds once configuration has finished or
# failed.
packages_settled() {
  packages_whole ||
    LC_ALL=C DEBIAN_FRONTEND=noninteractive dpkg --configure -a >"$WORK/apt.log" 2>&1 </dev/null 9>&- ||
    ! grep -q 'locked by another process' "$WORK/apt.log"
}

# More options for apt-get.
APT_OPTIONS=

apt_get() {
  apt_status=0
  # shellcheck disable=SC2086 # a list of options
  DEBIAN_FRONTEND=noninteractive NEEDRESTART_MODE=l apt-get -q -y --no-install-recommends \
    -o DPkg::Lock::Timeout=120 -o Dpkg::Options::=--force-confold $APT_OPTIONS "$@" >"$WORK/apt.log" 2>&1 </dev/null 9>&- ||
    apt_status=$?
  show_output "$WORK/apt.log"
  return "$apt_status"
}

is_installed() {
  # shellcheck disable=SC2016 # a format of dpkg-query's
  [ "$(dpkg-query -W -f '${db:Status-Status}' "$1" 2>/dev/null)" = installed ]
}

# forget_absent KIND: drops recorded packages that were never installed.
forget_absent() {
  for name in $(all_made "$1"); do is_installed "$name" || forget "$1" "$name"; done
}

# remove_packages NAME...: removes them unless that would remove other packages. Succeeds if they are gone.
remove_packages() {
  apt_get purge -s "$@" || return 1
  # shellcheck disable=SC2013 # words
  for gone in $(awk '$1 == "Remv" || $1 == "Purg" { print $2 }' "$WORK/apt.log"); do
    case " $* " in
      *" ${gone%%:*} "*) ;;
      *) return 1 ;;
    esac
  done
  apt_get purge "$@"
}
