#!/bin/sh
# Makes an image of a real server from Debian's packages, with no registry, and prints the path of its `docker save` file.
# The file is kept in node_modules/.cache/images. It needs root, Docker and apt-get.
#
#     scripts/debian-image.sh postgres[-old|-next]|mariadb|sqlite|redis|rabbitmq|nginx|tools|wordpress|gitea    the image is skep-test/NAME:1
#
# As in the official images, databases start as root, take ownership of the data directory and then drop privileges.
# `tools` has programs that need capabilities (sshd, ping, sudo and crontab), as well as nginx and the user `tools`.
# `postgres-next` is the PostgreSQL of Debian 14, with the directory layout that the official images have from version 18.
# `postgres-old` is that of Debian 12 without security updates, which can be too recent for `postgres-next` to dump.
set -eu

name=${1:?usage: debian-image.sh postgres[-old|-next]|mariadb|sqlite|redis|rabbitmq|nginx|tools|wordpress|gitea}
case $name in
  postgres | postgres-old) packages=postgresql port=5432 data=/var/lib/postgresql/data stop=SIGINT ;;
  postgres-next) packages=postgresql port=5432 data=/var/lib/postgresql stop=SIGINT ;;
  mariadb) packages='mariadb-server-core mariadb-client-core' port=3306 data=/var/lib/mysql stop=SIGTERM ;;
  sqlite) packages=sqlite3 port='' data='' stop=SIGTERM ;;
  redis) packages=redis-server port=6379 data=/data stop=SIGTERM ;;
  rabbitmq) packages=rabbitmq-server port=5672 data=/var/lib/rabbitmq stop=SIGTERM ;;
  nginx) packages=nginx port=80 data='' stop=SIGQUIT ;;
  tools) packages='openssh-server iputils-ping sudo cron libcap2-bin nginx' port='' data='' stop=SIGTERM ;;
  wordpress) packages='wordpress wordpress-theme-twentytwentythree' port=80 data=/var/www/html stop=SIGWINCH ;;
  gitea) packages='git bash' port=3000 data=/data stop=SIGTERM ;;
  *) echo "debian-image.sh: there is no image $name" >&2 && exit 2 ;;
esac

cache=$(cd "$(dirname "$0")/.." && pwd)/node_modules/.cache/images
recipe=$(dirname "$0")/images/$name.sh
[ -f "$recipe" ] || recipe=/dev/null
file=$cache/$name-$(cat "$0" "$recipe" | cksum | cut -d ' ' -f 1).tar
if [ -s "$file" ]; then echo "$file" && exit 0; fi

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'exit 130' HUP INT TERM
root=$work/root
mkdir -p "$cache" "$work/debs/partial" "$root/usr/bin" "$root/usr/sbin" "$root/usr/lib" "$root/usr/lib64"
for folder in bin sbin lib lib64; do ln -s "usr/$folder" "$root/$folder"; done

# With an empty list of installed packages, apt fetches all that these depend on. Their scripts do not run.
fetch() {
  # shellcheck disable=SC2086 # a list of names
  apt-get -qq -y --no-install-recommends --download-only -o Debug::NoLocking=1 -o Dir::State::status=/dev/null -o "Dir::Cache::archives=$work/debs" \
    -o APT::Sandbox::User=root install busybox-static dash util-linux $packages >&2
}
case $name in postgres-old) suite=bookworm ;; postgres-next) suite=forky ;; *) suite= ;; esac
if [ -n "$suite" ]; then
  bash "$(dirname "$0")/../test/rig/unpack.sh" "$root" "$suite" busybox-static dash util-linux "$packages" >&2
  rm -rf "$root"/usr/lib/*/libLLVM* "$root"/usr/lib/*/libz3* "$root"/usr/lib/*/*perl* "$root"/usr/share/perl* "$root/usr/share/i18n" "$root/var/run"
else
  fetch || { apt-get -qq update >&2 && fetch; }
fi
for deb in "$work"/debs/*.deb; do
  [ -e "$deb" ] || break
  case $deb in */libllvm* | */libz3* | */*perl* | */locales*) continue ;; esac
  case $name:$deb in wordpress:*/mariadb-client*) continue ;; esac
  dpkg-deb --fsys-tarfile "$deb" | tar -C "$root" --keep-directory-symlink -xf - \
    --exclude=./usr/share/doc --exclude=./usr/share/man --exclude=./usr/share/locale --exclude='*/bitcode/*'
done
"$root/bin/busybox" --list | while IFS= read -r applet; do
  [ -e "$root/bin/$applet" ] || [ -L "$root/bin/$applet" ] || ln -s busybox "$root/bin/$applet"
done
mkdir -p "$root/tmp" "$root/run/postgresql" "$root/run/mysqld" "$root/var/log/nginx" "$root/var/lib/nginx" "$root$data"
ln -s ../run "$root/var/run"
chmod 1777 "$root/tmp" "$root/run/postgresql" "$root/run/mysqld"
printf 'root:x:0:0::/root:/bin/sh\nwww-data:x:33:33::/:/bin/sh\nnobody:x:65534:65534::/:/bin/sh\n%s:x:999:999::/tmp:/bin/sh\n' "${name%-*}" >"$root/etc/passwd"
printf 'root:x:0:\nwww-data:x:33:\nnogroup:x:65534:\n%s:x:999:\n' "${name%-*}" >"$root/etc/group"

cat >"$root/entrypoint" <<'END'
#!/bin/sh
set -e
if [ "$(id -u)" = 0 ]; then
  case $1 in postgres | mariadbd | redis-server)
    chown 999:999 "$DATA"
    exec setpriv --reuid=999 --regid=999 --clear-groups "$0" "$@" ;;
  esac
fi
if [ "$1" = postgres ] && [ ! -s "$PGDATA/PG_VERSION" ]; then
  echo "${POSTGRES_PASSWORD:?set it for a new database}" >/tmp/password
  initdb --no-locale --auth-local=trust --auth-host=scram-sha-256 --pwfile=/tmp/password -U "${POSTGRES_USER:-postgres}"
  [ "${POSTGRES_DB:-postgres}" = postgres ] ||
    echo "CREATE DATABASE \"$POSTGRES_DB\" ENCODING UTF8 TEMPLATE template0" | postgres --single postgres
  echo 'host all all all scram-sha-256' >>"$PGDATA/pg_hba.conf"
  echo "listen_addresses = '*'" >>"$PGDATA/postgresql.conf"
elif [ "$1" = mariadbd ] && [ ! -d "$DATA/mysql" ]; then
  mariadb-install-db --no-defaults --datadir="$DATA" --auth-root-authentication-method=normal --force
fi
if [ "$1" = mariadbd ] && [ -n "$MARIADB_USER" ]; then
  cat >/tmp/init.sql <<SQL
CREATE DATABASE IF NOT EXISTS $MARIADB_DATABASE;
GRANT ALL ON $MARIADB_DATABASE.* TO '$MARIADB_USER'@'%' IDENTIFIED BY '$MARIADB_PASSWORD';
SQL
  set -- "$@" --init-file=/tmp/init.sql
fi
exec "$@"
END
chmod 755 "$root" "$root/entrypoint"
# shellcheck source=/dev/null
. "$recipe"

# Does the work of these packages' installation scripts.
finish_tools() {
  echo 'sshd:x:100:65534::/run/sshd:/bin/false' >>"$root/etc/passwd"
  printf 'tty:x:5:\ncrontab:x:101:\n' >>"$root/etc/group"
  sed 's/:.*/:*:19000::::::/' "$root/etc/passwd" >"$root/etc/shadow"
  for kind in auth account password session session-noninteractive; do
    echo "${kind%-*} required pam_permit.so" >"$root/etc/pam.d/common-$kind"
  done
  echo 'tools ALL=(ALL) NOPASSWD: ALL' >"$root/etc/sudoers.d/tools"
  chmod 440 "$root/etc/sudoers" "$root/etc/sudoers.d/tools"
  mkdir -p "$root/root" "$root/run/sshd" "$root/var/spool/cron/crontabs"
  chown 0:101 "$root/usr/bin/crontab" "$root/var/spool/cron/crontabs"
  chmod 2755 "$root/usr/bin/crontab"
  chmod 1730 "$root/var/spool/cron/crontabs"
  cp "$root/usr/share/openssh/sshd_config" "$root/etc/ssh/"
  chroot "$root" /usr/sbin/setcap cap_net_raw=ep /usr/bin/ping
}

path=/usr/sbin:/usr/bin pgdata=$data
[ "$name" != postgres-next ] || pgdata=$data/$(ls "$root/usr/lib/postgresql")/docker
case $name in
  postgres | postgres-old | postgres-next)
    path=$(cd "$root" && echo usr/lib/postgresql/*/bin | sed 's|^|/|'):$path
    command='["postgres"]'
    ;;
  mariadb) command='["mariadbd", "--no-defaults", "--datadir=/var/lib/mysql", "--skip-name-resolve"]' ;;
  rabbitmq)
    path=/usr/lib/rabbitmq/bin:$path
    command='["rabbitmq-server"]'
    mkdir -p "$root/root" "$root/etc/rabbitmq"
    ;;
  wordpress) command='["apache2", "-DFOREGROUND"]' ;;
  gitea) command='["gitea", "web"]' ;;
  sqlite) command='["sh"]' ;;
  tools) command='["sh"]' && finish_tools ;;
  redis) command='["redis-server", "--protected-mode", "no"]' ;;
  nginx)
    mkdir -p "$root/etc/nginx/conf.d"
    echo 'server { listen 80; return 200 nginx; }' >"$root/etc/nginx/conf.d/default.conf"
    command='["nginx", "-g", "daemon off;"]'
    ;;
esac
set -- --change "CMD $command" --change 'ENTRYPOINT ["/entrypoint"]' --change "ENV PATH=$path"
[ -z "$port" ] || set -- "$@" --change "EXPOSE $port"
[ -z "$data" ] || set -- "$@" --change "VOLUME $data" --change "WORKDIR $data" --change "ENV DATA=$data PGDATA=$pgdata"

image=skep-test/$name:1
tar -C "$root" --numeric-owner --xattrs --xattrs-include=security.capability -cf - . | docker import "$@" - "$image" >/dev/null
# An import cannot set the stop signal.
container=$(docker create --pull=never --stop-signal "$stop" "$image")
docker commit "$container" "$image" >/dev/null
docker rm -v "$container" >/dev/null
docker save -o "$work/image.tar" "$image"
docker rmi "$image" >/dev/null
mv "$work/image.tar" "$file"
echo "$file"
