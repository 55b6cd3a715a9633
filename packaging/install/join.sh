# shellcheck shell=sh disable=SC2034,SC2153 # the parts share their variables; install.sh loads them all
# Checks before any change whether this host can join the given server: the server answers with TLS 1.3, it belongs to
# the cluster of the token, and its certificate is valid by this host's clock. It sends no secret.
# src/base/node/pinned-ca.ts asks the same questions; this uses OpenSSL, because Skep is not installed yet.

# check_join: skipped if the host already has its certificate.
check_join() {
  if [ -z "$JOIN" ] || { [ -z "$REJOIN" ] && [ -f "$(data_folder)/pki/host.json" ]; }; then return 0; fi
  if [ -z "$TOKEN_FILE" ] && ! has_text "$TOKEN" && [ -z "$(setting tokenFile '')" ]; then
    problem "a token is required to join $JOIN" \
      "on a server: skep token add --role $(join_role) --print-join; then --token-file FILE"
  fi
  # skep host add has tried the port, and a firewall opens it only after this check.
  if [ -n "${SKEP_INSTALL_JOINS_LATER:-}" ]; then return 0; fi
  if ! have openssl; then
    note "skipped the connection check for $JOIN because openssl is missing"
    return 0
  fi
  ask_server
}

join_role() { if is_server; then echo server; else echo cell; fi; }

ask_server() {
  ask_status=0
  timeout 10 openssl s_client -connect "$JOIN" -tls1_3 -showcerts </dev/null >"$WORK/join" 2>"$WORK/join.said" 9>&- ||
    ask_status=$?
  if ! grep -q '^-----BEGIN CERTIFICATE-----' "$WORK/join"; then
    problem "$(why_no_answer "$ask_status")" \
      "use the address of a running server (check with skep status), and make sure no firewall blocks it"
    return 0
  fi
  rm -f "$WORK"/join-*.pem
  awk -v folder="$WORK" '/^-----BEGIN CERTIFICATE-----/ { file = folder "/join-" ++count ".pem" }
    file { print >file } /^-----END CERTIFICATE-----/ { close(file); file = "" }' "$WORK/join"
  check_server_is_ours
  check_clock_of_server
}

# why_no_answer STATUS: a short form of OpenSSL's error.
why_no_answer() {
  if grep -q '^CONNECTED' "$WORK/join"; then
    echo "$JOIN does not support TLS 1.3, so it is not a Skep server"
  elif [ "$1" = 124 ]; then
    echo "cannot connect to $JOIN: timed out after 10 s"
  else
    reason=$(grep -oE 'Connection refused|No route to host|Network is unreachable|Connection timed out|Name or service not known|Temporary failure in name resolution|No address associated with hostname' "$WORK/join.said" | head -n 1)
    echo "cannot connect to $JOIN: ${reason:-the connection failed}"
  fi
}

# The token begins with the SHA-256 of the cluster's authority, in base32.
check_server_is_ours() {
  token_file=$WORK/token
  if [ ! -s "$token_file" ]; then token_file=$TOKEN; fi
  if [ ! -s "$token_file" ] || ! have base32; then return 0; fi
  pin=$(sed -n 's/^SKEP1-\([a-z2-7]\{52\}\)-.*/\1/p' "$token_file" | tr '[:lower:]' '[:upper:]')
  if [ -z "$pin" ]; then
    problem 'the token is incomplete' "copy it again, or create a new one: skep token add --role $(join_role)"
    return 0
  fi
  pin=$(printf '%s====' "$pin" | base32 -d 2>/dev/null | od -An -v -tx1 | tr -d ' \n')
  for certificate in "$WORK"/join-*.pem; do
    if [ "$(openssl x509 -in "$certificate" -outform DER 2>/dev/null | sha256sum | cut -c 1-64)" = "$pin" ]; then return 0; fi
  done
  problem "the server at $JOIN is not in the cluster that issued this token" \
    'check the server address. If it is correct, someone may be intercepting the connection. The token was not sent'
}

check_clock_of_server() {
  valid_from=$(openssl x509 -in "$WORK/join-1.pem" -noout -startdate 2>/dev/null | sed 's/^notBefore=//')
  valid_from_s=$(date -d "$valid_from" +%s 2>/dev/null) || return 0
  if [ "$(date +%s)" -lt "$valid_from_s" ]; then
    problem "this host's clock is behind: it reads $(date -u '+%F %T') UTC, but the certificate for $JOIN is not valid until $valid_from" \
      'synchronise the clocks on both hosts: timedatectl set-ntp true'
  elif ! openssl x509 -in "$WORK/join-1.pem" -noout -checkend 0 >/dev/null 2>&1; then
    problem "the certificate for $JOIN has expired according to this host's clock ($(date -u '+%F %T') UTC)" \
      'set the clock (timedatectl set-ntp true), or run on the server: skep cert ls'
  fi
}
