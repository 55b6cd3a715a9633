#!/bin/sh
# Skep's rules in ufw and firewalld, through their own commands. The agent runs this, and `skep host add` before a host
# joins. src/model/firewall.ts decides. A RULE is tcp,7400-7402,10.0.0.12 or tcp,80,any or interface,skepwg.
#
#   firewall.sh keep RULE...      has exactly these rules and the admitted ones
#   firewall.sh admit RULE...     adds rules for a host that joins. They end after two hours, unless `keep` names them
#   firewall.sh dismiss RULE...   ends admitted rules now
#   firewall.sh remove            removes all rules of Skep, also from a firewall that is off
#
# Skep's rules have the comment "skep" in ufw, and priority 7400 in firewalld. No other rule is changed. They come after
# the user's rules, so a deny rule still applies.
# shellcheck disable=SC2046,SC2086 # lists of rules, which have no blanks
set -euf
export LC_ALL=C
PATH=$PATH:/usr/local/sbin:/usr/sbin:/sbin
state=${SKEP_INSTALL_ROOT:-}/run/skep-firewall
priority=7400
admit_seconds=7200

fail() {
  echo "$*" >&2
  exit 1
}

have() { command -v "$1" >/dev/null; }
lines() { if [ $# -gt 0 ]; then printf '%s\n' "$@"; fi; }

# without LIST OTHER: the lines of LIST that OTHER lacks, each once.
without() { printf '%s\n' "$2" -- "$1" | awk '$0 == "--" { on = 1; next } !seen[$0]++ && on && NF'; }

# quietly COMMAND...
quietly() { said=$("$@" 2>&1 </dev/null) || fail "$1 failed: $(printf '%s\n' "$said" | tail -n 1)"; }

# ufw_text RULE...: as `ufw show added` prints them. packaging/mesh.sh lets the mesh relay past ufw.
ufw_text() {
  lines "$@" | awk -F , '$1 != "interface" {
    sub("-", ":", $2)
    print $3 == "any" ? $2 "/" $1 : "from " $3 " to any port " $2 " proto " $1
  }'
}

# ufw would replace a user's rule that differs only in its action or comment, so treat such a rule as present.
ufw_change() {
  added=$(ufw show added) || fail 'could not list ufw rules'
  ours=$(printf '%s\n' "$added" | sed -n "s/^ufw allow \\(.*\\) comment 'skep'\$/\\1/p")
  all=$(printf '%s\n' "$added" | sed -E "s/^ufw [a-z]+ (log |log-all )?//; s/ comment '.*//")
  wanted=$(ufw_text $adding)
  case $verb in
    admit) old= ;;
    dismiss) old=$(without "$ours" "$(without "$ours" "$(ufw_text $dropping)")") ;;
    *) old=$(without "$ours" "$wanted") ;;
  esac
  without "$wanted" "$all" | while read -r rule; do quietly ufw allow $rule comment skep; done || exit 1
  without "$old" '' | while read -r rule; do quietly ufw delete allow $rule comment skep; done || exit 1
}

# device_to ADDRESS: the interface at which its packets arrive, or else that of the default route. A bare host may lack ip.
device_to() {
  {
    case $1 in any | */* | '') ;; *) ip route get "$1" | sed -n 's/.* dev \([^ ]*\).*/\1/p' ;; esac
    awk '$2 == "00000000" { print $1 }' /proc/net/route
    awk '$2 == "00" && $10 != "lo" { print $10 }' /proc/net/ipv6_route
  } 2>/dev/null | head -n 1
}

# firewalld_text RULE...: "ZONE rich-rule TEXT" or "ZONE interface NAME", as firewalld prints them.
firewalld_text() {
  for rule in "$@"; do
    IFS=, read -r protocol ports from <<END
$rule
END
    zone=$(printf '%s\n' "$zones" | awk -v device="$(device_to "$from")" '
      /^[^ ]/ { zone = $1 }
      $1 == "interfaces:" { for (i = 2; i <= NF; i++) if ($i == device) print zone }')
    case $from in
      any) source= ;;
      *:*) source="family=\"ipv6\" source address=\"$from\" " ;;
      *) source="family=\"ipv4\" source address=\"$from\" " ;;
    esac
    case $protocol in
      # The user may have given it a zone.
      interface) printf '%s\n' "$ours" | grep " interface $ports\$" || echo "${zone:-$default_zone} interface $ports" ;;
      *) echo "${zone:-$default_zone} rich-rule rule priority=\"$priority\" ${source}port port=\"$ports\" protocol=\"$protocol\" accept" ;;
    esac
  done
}

# firewalld_call add|remove LINES COMMAND...: one call for each zone and kind, because each takes half a second.
firewalld_call() {
  action=$1 changes=$2
  shift 2
  for place in $(printf '%s\n' "$changes" | awk 'NF { print $1 "," $2 }' | sort -u); do
    (
      set -- "$@" "--zone=${place%,*}"
      while read -r zone kind text; do
        if [ "$zone,$kind" = "$place" ]; then set -- "$@" "--$action-$kind=$text"; fi
      done <<END
$changes
END
      quietly "$@"
    ) || exit 1
  done
}

# firewalld_change COMMAND...: changes the runtime or permanent rules. A reload would drop the user's unsaved rules.
firewalld_change() {
  listed=$("$@" --list-all-zones) || fail 'could not list firewalld rules'
  zones=${zones:-$listed}
  ours=$(printf '%s\n' "$listed" | awk -v mark="priority=\"$priority\"" '
    /^[^ \t]/ { zone = $1 }
    $1 == "interfaces:" { for (i = 2; i <= NF; i++) if ($i == "skepwg") print zone, "interface", $i }
    $1 == "rule" && $2 == mark { $1 = $1; print zone, "rich-rule", $0 }')
  wanted=$(firewalld_text $adding)
  case $verb in
    admit) old= ;;
    dismiss) old=$(without "$ours" "$(without "$ours" "$(firewalld_text $dropping)")") ;;
    *) old=$(without "$ours" "$wanted") ;;
  esac
  firewalld_call add "$(without "$wanted" "$ours")" "$@"
  firewalld_call remove "$old" "$@"
}

change_all() {
  if have ufw && { [ "$verb" = remove ] || ufw status | grep -q '^Status: active'; }; then ufw_change; fi
  zones=
  # This succeeds only if firewalld is running.
  if have firewall-cmd && default_zone=$(firewall-cmd --get-default-zone 2>/dev/null); then
    firewalld_change firewall-cmd
    firewalld_change firewall-cmd --permanent
  elif [ "$verb" = remove ] && have firewall-offline-cmd; then
    firewalld_change firewall-offline-cmd
  fi
}

# admitted_but RULE...: drops these rules and any expired ones from the admitted list.
admitted_but() {
  awk -v now="$(date +%s)" -v but=" $* " '$1 > now && !index(but, " " $2 " ")' "$state/admitted" >"$state/admitted.new"
  mv "$state/admitted.new" "$state/admitted"
}

verb=${1:-}
if [ $# -gt 0 ]; then shift; fi
odd=$(lines "$@" | grep -vxE '(tcp|udp),[0-9]+(-[0-9]+)?,(any|[0-9a-f.:]+(/[0-9]+)?)|interface,skepwg' | head -n 1)
[ -z "$odd" ] || fail "firewall.sh: $odd is not a valid rule"
mkdir -p "$state"
exec 8>"$state/lock"
flock -w 300 8 || fail 'timed out waiting for another firewall.sh to finish'
touch "$state/admitted" "$state/kept"
adding='' dropping=''
case $verb in
  keep)
    lines "$@" >"$state/kept"
    admitted_but "$@"
    adding="$* $(cut -d ' ' -f 2 "$state/admitted")"
    ;;
  admit)
    admitted_but "$@"
    without "$(lines "$@")" "$(cat "$state/kept")" | sed "s/^/$(($(date +%s) + admit_seconds)) /" >>"$state/admitted"
    adding=$*
    ;;
  dismiss)
    admitted_but "$@"
    dropping=$(without "$(lines "$@")" "$(cat "$state/kept")")
    ;;
  remove) ;;
  *) fail 'usage: firewall.sh keep|admit|dismiss|remove' ;;
esac
change_all 8>&-
if [ "$verb" = remove ]; then rm -rf "$state"; fi
