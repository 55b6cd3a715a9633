#!/bin/bash
# Checks this checkout against released commits. Needs root and the git history. Installs any missing Debian packages.
#
#     npm run compatibility                every release
#     npm run compatibility -- COMMIT...   only these
set -euo pipefail
cd "$(dirname "$0")/../.."
[ $# -gt 0 ] || set -- 2c18f6e 186cbe85 ebac42c1 03816a2f 748b24ae e526043b1

# shellcheck source=/dev/null
. scripts/test/packages.sh
# shellcheck disable=SC2046 # a list of names
sh test/reliability/runner/install.sh $(missing_packages)

work=$(mktemp -d /var/tmp/skep-released.XXXXXX)
trap 'rm -rf "$work"' EXIT
chmod 755 "$work"

status=0
for commit in "$@"; do
  echo "==> $commit"
  mkdir "$work/old"
  git archive "$commit" | tar -x -C "$work/old"

  test/released/check.sh "$work/old" . || status=1
  # The first release has no applications.
  if git merge-base --is-ancestor 186cbe85 "$commit"; then test/released/applications.sh "$work/old" . || status=1; fi
  # Failover and mirrors were added in 0.4.0, and need separate hosts.
  if git merge-base --is-ancestor 748b24ae "$commit"; then
    SKEP_RELEASED_COMMIT=$commit npm run -s reliability -- --again upgrade-with-failover || status=1
  fi
  rm -rf "$work/old"
done
exit "$status"
