# shellcheck shell=sh disable=SC2034,SC2153 # the parts share their variables; install.sh loads them all
# Installs the program: a Node of its own and one bundle, in $RELEASES/VERSION-HASH. `current` points at the release
# in use. A release file contains the program, a checkout builds it, and an installed release has it already. It is
# prepared in another folder and renamed when it is complete.

# Whether this is a checkout, which has to build the program.
from_source() { [ -d "$HERE/src" ]; }

is_installed_release() { [ -f "$HERE/skep.mjs" ] && [ -x "$HERE/node" ]; }

program_version() {
  if [ -z "$FILE" ] && is_release_file "${FROM_FILE:-$SELF}"; then
    HEADER=$(header_of "${FROM_FILE:-$SELF}")
  fi
  if [ -n "$HEADER" ]; then
    header version
  else
    sed -n 's/^  "version": "\(.*\)",*$/\1/p' "$HERE/package.json" | head -n 1
  fi
}

# Names the release that is to be set up: $RELEASE, $RELEASE_PATH.
name_release() {
  if [ -n "$FILE" ]; then
    RELEASE=$(header release)
  elif from_source; then
    RELEASE=$(program_version)-$(sum_of_sources)
  elif is_installed_release; then
    RELEASE=$(basename "$HERE")
  else
    fail "no source checkout or Skep build found next to $SELF" 'use a release file: --from-file FILE'
  fi
  RELEASE_PATH=$RELEASES/$RELEASE
}

# A checksum of all the build's inputs.
sum_of_sources() {
  (
    cd "$HERE" || exit 1
    {
      uname -m
      find src scripts/build.ts scripts/install-script.ts package.json package-lock.json packaging install.sh \
        docs -type f ! -name '*.test.ts' | LC_ALL=C sort | tr '\n' '\0' | xargs -0 sha256sum
    } | sha256sum | cut -c 1-12
  )
}

step_program() {
  step 'Installing Skep and Node.js' 7
  name_release
  if release_works "$RELEASE_PATH" && is_as_unpacked "$RELEASE_PATH"; then
    step_ok "$RELEASE is already installed"
    return 0
  fi
  if change "install $RELEASE in $RELEASES"; then
    make_folder "$RELEASES" 755
    rm -rf "$RELEASES"/.staging*
    STAGE=$RELEASES/.staging
    undo_by remove "$STAGE"
    mkdir "$STAGE"
    if [ -n "$FILE" ]; then
      unpack_release
    elif from_source; then
      build_program
    else
      fail "$RELEASE is corrupt" 'reinstall it from a release file: --from-file FILE'
    fi
    release_works "$STAGE" ||
      fail "the new release failed to run" "fix the error above, or use another version" "$WORK/step.log"
    note_other_key "$STAGE"
    undo_by remove "$RELEASE_PATH"
    rm -rf "$RELEASE_PATH"
    move_tree "$STAGE" "$RELEASE_PATH"
  fi
  step_ok "$RELEASE"
}

unpack_release() {
  : >"$WORK/step.log"
  if ! unpack_payload "$STAGE" --no-same-owner; then
    fail "$FILE could not be unpacked" "check whether the disk is full: df -h $RELEASES" "$WORK/step.log"
  fi
  payload_is_whole "$STAGE" ||
    fail "the content of $FILE does not match its checksums" "check whether the disk is full: df -h $RELEASES" "$WORK/step.log"
}

# Check the size, because running an empty file also succeeds.
release_works() {
  [ -x "$1/node" ] && [ -s "$1/node" ] && [ -s "$1/skep.mjs" ] && quietly "$1/node" "$1/skep.mjs" --version
}

# is_as_unpacked DIRECTORY: verifies the files, but only if a release file is available to repair them.
is_as_unpacked() {
  [ -z "$FILE" ] || [ ! -e "$1/SHA256SUMS" ] || (cd "$1" && sha256sum -c SHA256SUMS >/dev/null 2>&1)
}

# Fills Node's compile cache, which makes later commands start a third faster.
warm_up() { skep ps >/dev/null 2>&1 || true; }

build_program() {
  BUILD=$HERE
  if ! modules_match "$HERE"; then fetch_modules; fi
  cp "$(node_of "$BUILD")" "$STAGE/node.new"
  quietly "$STAGE/node.new" "$BUILD/scripts/build.ts" --out "$STAGE/bundle" ||
    fail 'failed to build Skep' 'fix the error above, or check out another version' "$WORK/step.log"
  mv "$STAGE"/bundle/* "$STAGE/"
  rmdir "$STAGE/bundle"
  mv "$STAGE/node.new" "$STAGE/node"
  chmod 755 "$STAGE/node"
  if [ "$BUILD" != "$HERE" ]; then
    rm -rf "$BUILD"
    drop_build_packages
  fi
}

# node_of FOLDER: the Node that its package.json pins.
node_of() { echo "$1/node_modules/node-linux-$(our_arch)/bin/node"; }

# modules_match FOLDER: are its node_modules those that package.json pins, with a Node that runs here?
modules_match() {
  # shellcheck disable=SC2016 # for Node to expand
  [ -x "$(node_of "$1")" ] && quietly "$(node_of "$1")" -e '
    const folder = process.argv[1];
    const of = (path) => JSON.parse(require("fs").readFileSync(`${folder}/${path}/package.json`, "utf8"));
    const { devDependencies, optionalDependencies } = of(".");
    const ours = Object.entries(optionalDependencies).filter(([name]) => name.endsWith(`linux-${process.arch}`));
    for (const [name, version] of [...Object.entries(devDependencies), ...ours]) {
      const found = of(`node_modules/${name}`).version;
      if (found !== version) throw new Error(`${name} is ${found}, not ${version}`);
    }
  ' "$1"
}

# Works in a copy, to leave the checkout unchanged.
fetch_modules() {
  if ! have npm; then install_npm; fi
  BUILD=$STAGE.build
  undo_by remove "$BUILD"
  mkdir -p "$BUILD"
  (cd "$HERE" && cp -R LICENSE package.json package-lock.json src scripts packaging docs install.sh "$BUILD/")
  if [ -f "$HERE/.npmrc" ]; then cp "$HERE/.npmrc" "$BUILD/"; fi
  npm_ci || npm_ci ||
    fail 'npm ci failed' "check that 'npm ping' works here (network, registry), then run this again" "$WORK/step.log"
  modules_match "$BUILD" ||
    fail 'the packages installed by npm do not match package.json' 'use a complete, unmodified checkout' "$WORK/step.log"
}

npm_ci() { (cd "$BUILD" && quietly npm ci --include=dev --no-audit --no-fund --cache "$BUILD/.npm"); }

# Debian's npm pulls in hundreds of packages, so they are removed after the build.
install_npm() {
  if ! have apt-get; then
    fail 'npm is required to download Node.js, but is not installed' 'install npm, or use a checkout where npm ci has already been run'
  fi
  printf '(fetching npm, this takes a minute or two) '
  # If the archive is unreachable, apt retries each dependency in turn, which can take hours. Try one package first.
  apt_download npm || apt_failed npm
  [ -s /etc/ssl/certs/ca-certificates.crt ] || apt_install package ca-certificates
  apt_install build-package npm
}

drop_build_packages() {
  forget_absent build-package
  names=$(all_made build-package)
  if [ -z "$names" ]; then return 0; fi
  # shellcheck disable=SC2086 # a list of names
  if remove_packages $names; then
    note 'npm was installed temporarily for the build and has been removed'
  else
    note 'npm was installed for the build and was kept, because other packages now depend on it'
    for name in $names; do made package "$name"; done
  fi
  for name in $names; do forget build-package "$name"; done
}

# point_current RELEASE: switches the link atomically, or removes it if RELEASE is empty.
point_current() {
  if [ -z "$1" ]; then
    rm -f "$CURRENT"
  else
    make_folder "$OPT" 755
    rm -f "$OPT/.current.new"
    ln -s "$RELEASES/$1" "$OPT/.current.new"
    move_file "$OPT/.current.new" "$CURRENT"
  fi
}

current_release() {
  if [ -L "$CURRENT" ]; then basename "$(readlink "$CURRENT")"; fi
}

# Keeps the three most recently used releases.
prune_releases() {
  if [ "$BEFORE" = "$RELEASE" ] || [ "$MODE" != install ]; then return 0; fi
  for folder in "$RELEASES"/*; do
    tail -n 3 "$HISTORY" | grep -qxF "${folder##*/}" || rm -rf "$folder"
  done
}
