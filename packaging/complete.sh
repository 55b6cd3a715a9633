#!/bin/sh
# Completes an upgrade by an older install.sh, which does not install every part of this release. skep.service runs this
# when a part is missing. Exit status 3 from the installer means that the older one is still running.
tries=200
while [ "$tries" -gt 0 ]; do
  status=0
  sh "$(dirname "$0")/../install.sh" --quiet --yes || status=$?
  if [ "$status" != 3 ]; then exit "$status"; fi
  tries=$((tries - 1))
  sleep 3
done
exit 3
