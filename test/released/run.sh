#!/bin/bash
# Runs this checkout beside the previous release, and checks that it refuses the one before without losing data.
# Fixtures cover the data of all releases: see test/kit/store/released.
# Needs root and the git history. Installs any missing Debian packages.
set -euo pipefail
cd "$(dirname "$0")/../.."
previous=e526043b1 # 0.5.0
refused=748b24ae   # 0.4.0

# shellcheck source=/dev/null
. scripts/test/packages.sh
# shellcheck disable=SC2046 # a list of names
sh test/reliability/runner/install.sh $(missing_packages)

work=$(mktemp -d /var/tmp/skep-released.XXXXXX)
trap 'rm -rf "$work"' EXIT
chmod 755 "$work"
for commit in $previous $refused; do
  mkdir "$work/$commit"
  git archive "$commit" | tar -x -C "$work/$commit"
done

status=0
test/released/check.sh "$work/$previous" . || status=1
test/released/applications.sh "$work/$previous" . || status=1
test/released/skipped-release.sh "$work/$refused" "$work/$previous" . || status=1
SKEP_RELEASED_COMMIT=$previous npm run -s reliability -- --again upgrade-with-failover || status=1
exit "$status"
