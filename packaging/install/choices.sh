# shellcheck shell=sh disable=SC2034,SC2153 # the parts share their variables; install.sh loads them all
# Determines the host's role and options, and saves them so that a rerun without options changes nothing.

CHOICES=$STATE/choices

settle_choices() {
  ROLE=${ROLE:-$(chosen role)}
  JOIN=${JOIN:-$(chosen join)}
  ADDRESS=${ADDRESS:-$(chosen address)}
  settle_mesh
  ZONE=${ZONE:-$(chosen zone)}
  LABELS=${LABELS:-$(chosen labels)}
  ALLOW_REBOOT=${ALLOW_REBOOT:-$(chosen allow-reboot)}
  FIREWALL=${FIREWALL:-$(chosen firewall)}
  if [ -z "$INIT_GIVEN" ] && [ -n "$(chosen init)" ]; then INIT=$(chosen init); fi
  if [ -z "$ROLE" ]; then
    if [ -n "$JOIN" ]; then ROLE=cell; else ROLE=both; fi
  fi
}

chosen() { if [ -f "$CHOICES" ]; then sed -n "s/^$1$TAB//p" "$CHOICES"; fi; }

choices_text() {
  printf '%s\t%s\n' role "$ROLE" join "$JOIN" address "$ADDRESS" zone "$ZONE" labels "$LABELS" init "$INIT"
  if [ -n "$ALLOW_REBOOT" ]; then printf 'allow-reboot\t1\n'; fi
  if [ "$FIREWALL" = yes ]; then printf 'firewall\tyes\n'; fi
  if [ -n "$MESH" ]; then printf '%s\t%s\n' mesh 1 endpoint "$ENDPOINT" mesh-range "$MESH_RANGE"; fi
}

# Saved before the agent starts, so that a rerun without options after a power cut cannot make a joined host create a
# new cluster.
remember_choices() {
  choices_text >"$WORK/choices"
  if [ -z "$DRY_RUN" ] && ! same_file "$WORK/choices" "$CHOICES"; then put_file "$WORK/choices" "$CHOICES" 644; fi
}

is_server() { [ "$ROLE" = both ] || [ "$ROLE" = server ]; }

runs_containers() { [ "$ROLE" = both ] || [ "$ROLE" = cell ]; }

# The steps are: checks, engine and etcd if needed, program, settings, service, agent and cluster status.
count_steps() {
  settle_choices
  case $ROLE in
    both) STEPS=8 ;;
    cli) STEPS=4 ;;
    *) STEPS=7 ;;
  esac
  if [ -n "$DEMO" ]; then STEPS=$((STEPS + 2)); fi
  if [ -n "$STORAGE_SIZE$STORAGE_DEVICE" ]; then STEPS=$((STEPS + 1)); fi
}

# The host is set up as a cell. With "auto" the cluster may make it a server later. A server that the cluster has
# removed keeps its settings.
set_as_cell() {
  case $(setting server true) in
    false | auto) return 0 ;;
    *) grep -qs '"serves":false' "$(data_folder)/serving.json" ;;
  esac
}

check_choices() {
  if [ "$ROLE" = cell ] && [ -z "$JOIN" ] && ! set_as_cell; then
    problem 'the cell role requires a cluster to join' 'specify a server with --join HOST:7400 --token-file FILE, or omit "cell"'
  fi
  if [ -n "$TOKEN_FILE" ] && [ "$TOKEN_FILE" != - ] && [ ! -r "$TOKEN_FILE" ]; then
    problem "the token file $TOKEN_FILE cannot be read" 'on a server: skep token add --role cell --print-join'
  fi
  # A check leaves standard input alone.
  if [ -n "$TOKEN_FILE" ] && [ "$MODE$TOKEN_FILE" != check- ]; then read_token; fi
  check_address
  check_mesh
  check_join
  check_storage
  case $INIT in
    systemd) [ -d /run/systemd/system ] || problem 'systemd is not running' 'remove --init, or use --init none' ;;
    openrc) have rc-service || [ -n "$ROOT" ] || problem 'OpenRC is not running' 'remove --init, or use --init none' ;;
  esac
}

# The agent of a server listens on this address, so the host must have it.
check_address() {
  if [ -z "$ADDRESS" ] || ! is_server; then return 0; fi
  case $ADDRESS in
    127.* | ::1) return 0 ;;
    *:*) if grep -q "^$(hex_ipv6 "$ADDRESS") " /proc/net/if_inet6 2>/dev/null; then return 0; fi ;;
  esac
  here=$(awk '/\|-- / { address = $NF } /\/32 host LOCAL/ && address !~ /^127\./ { print address }' /proc/net/fib_trie |
    sort -u | tr '\n' ' ')
  case " $here" in
    *" $ADDRESS "*) ;;
    *) problem "no network interface on this host has the address $ADDRESS" \
      "set --advertise-addr to one of this host's addresses: ${here:-127.0.0.1}" ;;
  esac
}

# hex_ipv6 ADDRESS: its 32 digits, as the kernel writes them in /proc/net/if_inet6.
hex_ipv6() {
  printf '%s\n' "$1" | awk '{
    parts = split(tolower($0), half, "::")
    before = split(half[1], head, ":")
    after = parts > 1 ? split(half[2], tail, ":") : 0
    for (i = 1; i <= before; i++) hex = hex substr("0000" head[i], length(head[i]) + 1)
    for (i = before + after; i < 8; i++) hex = hex "0000"
    for (i = 1; i <= after; i++) hex = hex substr("0000" tail[i], length(tail[i]) + 1)
    print hex
  }'
}

# Keeps the token in a file that only root can read, and never on a command line.
read_token() {
  (
    umask 077
    if [ "$TOKEN_FILE" = - ]; then
      if [ -t 0 ]; then printf 'Join token: ' >&2; fi
      head -n 1
    else
      head -n 1 "$TOKEN_FILE" 2>/dev/null
    fi | tr -d '[:space:]' >"$WORK/token"
  )
  if ! grep -qE '^SKEP1-[A-Za-z0-9-]+$' "$WORK/token"; then
    problem "invalid join token: tokens start with SKEP1-" \
      'on a server: skep token add --role cell --print-join'
  fi
}
