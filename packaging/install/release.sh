# shellcheck shell=sh disable=SC2034,SC2153 # the parts share their variables; install.sh loads them all
# Checks and unpacks a release file. It is this script with the program behind it as a compressed archive. Its first
# lines have the version, the length and checksum of the archive, and a signature. Nothing is unpacked before the
# checksum and the signature are right.

FILE=
HEADER=

# find_release_file: sets $FILE to the given file, the newest one in the given directory, this script, or nothing.
find_release_file() {
  if [ -n "$FROM_FILE" ]; then
    FILE=$FROM_FILE
  elif [ -n "$OFFLINE" ]; then
    FILE=$(newest_release "$OFFLINE")
    if [ -z "$FILE" ]; then
      refused "no release file for linux-$(our_arch) found in $OFFLINE" \
        "put skep-VERSION-linux-$(our_arch).run there: npm run release -- --arch $(our_arch)"
      return 0
    fi
  elif is_release_file "$SELF"; then
    FILE=$SELF
  else
    return 0
  fi
  if [ ! -r "$FILE" ] || [ -d "$FILE" ]; then
    refused "$FILE cannot be read" 'specify a release file: skep-VERSION-linux-ARCH.run'
    FILE=
  elif ! is_release_file "$FILE"; then
    refused "$FILE is not a release file" 'specify a file built with npm run release: skep-VERSION-linux-ARCH.run'
    FILE=
  else
    HEADER=$(header_of "$FILE")
  fi
}

# refused WHAT REMEDY: reports an invalid release file, which has its own exit status.
refused() {
  CHECK_STATUS=5
  problem "$1" "$2"
}

# The signed lines and the signature: the second to the eleventh.
header_of() { head -n 11 "$1" | sed -n '2,11p'; }

is_release_file() {
  [ "$(head -c 200 "$1" 2>/dev/null | LC_ALL=C tr -d '\000' | sed -n '2s/^#skep-release [0-9]*$/yes/p')" = yes ]
}

header() { printf '%s\n' "$HEADER" | sed -n "s/^#$1 //p" | head -n 1; }

our_arch() {
  case $(uname -m) in
    x86_64) echo x64 ;;
    aarch64) echo arm64 ;;
    *) uname -m ;;
  esac
}

newest_release() {
  for candidate in "$1"/skep-*-linux-"$(our_arch)".run; do
    if [ -f "$candidate" ]; then printf '%s\n' "$candidate"; fi
  done | sort -V | tail -n 1
}

# Checks the file's integrity, signature and platform.
check_release() {
  find_release_file
  if [ -z "$FILE" ]; then return 0; fi
  if [ "$(header skep-release)" != 1 ]; then
    refused "$FILE has format $(header skep-release), but this script only supports format 1" "run the file itself: sh $FILE"
    return 0
  fi
  if ! printf '%s %s' "$(header release)" "$(header payload-bytes)" | grep -qE '^[0-9][0-9A-Za-z.+-]* [0-9]+$'; then
    refused "the header of $FILE is corrupt" 'download it again'
    return 0
  fi
  if [ "$(header arch)" != "$(our_arch)" ]; then
    refused "$FILE is for linux-$(header arch), but this machine is linux-$(our_arch)" \
      "use skep-$(header version)-linux-$(our_arch).run"
  fi
  if [ "$(tail -c "$(header payload-bytes)" "$FILE" | sum_of /dev/stdin)" != "$(header payload-sha256)" ]; then
    refused "$FILE is corrupt: checksum mismatch" 'download it again, and compare it with its .sha256 file'
  fi
  check_signature
}

check_signature() {
  public_key >"$WORK/key.pem"
  printf '%s\n' "$HEADER" | grep -v '^#signature ' >"$WORK/signed"
  if [ "$(header signature)" = none ]; then
    [ -n "$ALLOW_UNSIGNED" ] ||
      refused "$FILE is not signed" 'use a signed release, or add --allow-unsigned if you built it yourself'
  elif [ ! -s "$WORK/key.pem" ]; then
    [ -n "$ALLOW_UNSIGNED" ] ||
      refused "$FILE is signed, but no public key is available to verify it" \
        'specify the key with --release-key FILE, or skip verification with --allow-unsigned'
  elif ! find_verifier; then
    refused 'no tool is available to verify the signature' 'install OpenSSL 3 or later: apt-get install openssl'
  elif ! decode_signature; then
    refused "the signature of $FILE is corrupt" 'download it again'
  elif ! signature_is_right; then
    refused "the signature of $FILE does not match the expected key" \
      'do not use this file: download it from a trusted source, or specify another key with --release-key'
  fi
}

# decode_signature: writes it to a file. Base64 ignores some bits of the last character, so the result is re-encoded and
# compared, to detect any changed bit.
decode_signature() {
  header signature | base64 -d >"$WORK/signature" 2>/dev/null &&
    [ "$(base64 <"$WORK/signature" | tr -d '\n')" = "$(header signature)" ]
}

public_key() {
  if [ -n "$RELEASE_KEY" ]; then
    cat "$RELEASE_KEY" 2>/dev/null || refused "the key $RELEASE_KEY cannot be read" 'specify a PEM file: --release-key FILE'
  elif [ -n "$PINNED_KEY" ]; then
    printf -- '-----BEGIN PUBLIC KEY-----\n%s\n-----END PUBLIC KEY-----\n' "$PINNED_KEY"
  fi
}

# find_verifier: uses the installed release's Node if it runs, since that is already trusted. Otherwise uses OpenSSL,
# which supports Ed25519 from version 3.
find_verifier() {
  VERIFIER=
  if [ "$("$CURRENT/node" -p 1 2>/dev/null)" = 1 ]; then
    VERIFIER=node
  elif have openssl && openssl version | grep -qE '^OpenSSL ([3-9]|[1-9][0-9])'; then
    VERIFIER=openssl
  fi
  [ -n "$VERIFIER" ]
}

signature_is_right() {
  if [ "$VERIFIER" = node ]; then
    # shellcheck disable=SC2016 # for Node to expand
    "$CURRENT/node" -e '
      const [key, text, signature] = process.argv.slice(1).map((path) => require("fs").readFileSync(path));
      process.exit(require("crypto").verify(null, text, key, signature) ? 0 : 1);
    ' "$WORK/key.pem" "$WORK/signed" "$WORK/signature" >/dev/null 2>&1
  else
    openssl pkeyutl -verify -pubin -inkey "$WORK/key.pem" -rawin -in "$WORK/signed" -sigfile "$WORK/signature" \
      >/dev/null 2>&1
  fi
}

pinned_by() { sed -n "s/^PINNED_KEY='\(.*\)'\$/\1/p" "$1/install.sh" 2>/dev/null || true; }

# note_other_key FOLDER: a release that root runs by itself checks its own signature, and may pin any key.
note_other_key() {
  old_key=$(pinned_by "$CURRENT")
  if [ -z "$old_key" ] || [ "$old_key" = "$(pinned_by "$1")" ]; then return 0; fi
  warning='warning: this release replaces the pinned signing key, so this host will reject upgrades signed with the old key'
  logged "  $warning"
  # Also with --quiet.
  printf '\n%s\n' "$warning" >&2
}

# unpack_payload FOLDER [NAME...]: extracts the whole archive, or only the named entries.
unpack_payload() {
  folder=$1
  shift
  tail -c "$(header payload-bytes)" "$FILE" 2>>"$WORK/step.log" | gzip -dc 2>>"$WORK/step.log" |
    tar -xf - -C "$folder" "$@" 2>>"$WORK/step.log"
}

# The signed header has the checksum of SHA256SUMS, which must list every file.
payload_is_whole() {
  [ "$(sum_of "$1/SHA256SUMS")" = "$(header sums-sha256)" ] &&
    (cd "$1" && sha256sum -c SHA256SUMS >"$WORK/step.log" 2>&1) &&
    [ "$(cd "$1" && find . -type f | wc -l)" -eq $(($(wc -l <"$1/SHA256SUMS") + 1)) ]
}

# Templates and the demo come from the release being installed, not from the running script's release.
unpack_kit() {
  if [ -z "$FILE" ]; then return 0; fi
  KIT=$WORK/kit
  mkdir "$KIT"
  : >"$WORK/step.log"
  unpack_payload "$KIT" packaging || {
    FAIL_STATUS=5
    fail "$FILE cannot be unpacked" 'download it again' "$WORK/step.log"
  }
}

# release_has NAME: whether the release being installed bundles this program.
release_has() {
  if [ -n "$FILE" ]; then [ "$(header "$1")" != none ]; else [ -x "$HERE/$1" ] && is_installed_release; fi
}
