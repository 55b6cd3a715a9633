# shellcheck shell=sh disable=SC2154 # debian-image.sh sets $root and $work
# Adds Gitea from conda-forge. As in the official image, it stores everything in /data and reads GITEA__section__KEY.

command -v micromamba >/dev/null || { echo 'debian-image.sh: install micromamba to build the Gitea image' >&2 && exit 1; }
micromamba create -q -y --no-deps -p "$work/conda" --override-channels -c conda-forge gitea >&2
cp "$work/conda/bin/gitea" "$root/usr/bin/"
echo 'git:x:1000:1000::/data/git:/bin/sh' >>"$root/etc/passwd"
echo 'git:x:1000:' >>"$root/etc/group"

cat >"$root/etc/gitea.ini" <<'END'
RUN_USER = git
[repository]
ROOT = /data/git/repositories
[server]
APP_DATA_PATH = /data/gitea
DISABLE_SSH = true
OFFLINE_MODE = true
[database]
DB_TYPE = sqlite3
PATH = /data/gitea/gitea.db
[oauth2]
ENABLED = false
[cron.update_checker]
ENABLED = false
END

cat >"$root/entrypoint" <<'END'
#!/bin/sh
set -e
export HOME=/data/git USER=git GITEA_WORK_DIR=/data/gitea GITEA_CUSTOM=/data/gitea
[ "$1" = gitea ] || exec "$@"

config=/data/gitea/conf/app.ini
if [ ! -s $config ]; then
  mkdir -p /data/git /data/gitea/conf
  { cat /etc/gitea.ini; env | sed -nE 's/^GITEA__([a-z]+)__/[\1]\n/p'; } >$config.new
  chown -R git:git /data
  mv $config.new $config
fi
exec setpriv --reuid=git --regid=git --clear-groups "$@"
END
