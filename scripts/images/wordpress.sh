# shellcheck shell=sh disable=SC2154 # debian-image.sh sets $root
# Adds what the official WordPress image has: Apache with PHP, and an entrypoint that copies WordPress into the volume.

# Debian links to libraries in other packages, and to its own configuration.
rm -f "$root/usr/share/wordpress/wp-config.php" "$root/usr/share/wordpress/.htaccess"
mkdir -p "$root/usr/src" "$root/etc/ssl/certs"
touch "$root/etc/ssl/certs/ca-certificates.crt"
chroot "$root" cp -rL /usr/share/wordpress /usr/src/wordpress
rm -rf "$root/usr/share/wordpress"

php=$(ls "$root/etc/php")
printf 'extension=%s\n' mysqlnd mysqli ctype fileinfo iconv tokenizer >"$root/etc/php/$php/apache2/php.ini"
printf 'zend_extension=opcache\ndisplay_errors=Off\nlog_errors=On\n' >>"$root/etc/php/$php/apache2/php.ini"

mkdir -p "$root/etc/apache2"
{
  for module in mpm_prefork authz_core dir mime; do
    echo "LoadModule ${module}_module /usr/lib/apache2/modules/mod_$module.so"
  done
  cat <<END
LoadModule php_module /usr/lib/apache2/modules/libphp$php.so
ServerName localhost
Listen 80
User www-data
Group www-data
PidFile /run/apache2.pid
ErrorLog /dev/stderr
TypesConfig /etc/mime.types
DocumentRoot /var/www/html
DirectoryIndex index.php
AddHandler application/x-httpd-php .php
END
} >"$root/etc/apache2/apache2.conf"

cat >"$root/usr/src/wp-config.php" <<'END'
<?php
foreach (['HOST', 'NAME', 'USER', 'PASSWORD'] as $key) define("DB_$key", getenv("WORDPRESS_DB_$key"));
define('DB_CHARSET', 'utf8mb4');
// Tests never contact wordpress.org.
define('WP_HTTP_BLOCK_EXTERNAL', true);
define('DISABLE_WP_CRON', true);
$table_prefix = 'wp_';
require_once ABSPATH . 'wp-settings.php';
END

cat >"$root/entrypoint" <<'END'
#!/bin/sh
set -e
if [ "$1" = apache2 ]; then
  rm -f /run/apache2.pid
  if [ ! -e wp-config.php ]; then
    cp -r /usr/src/wordpress/. .
    chown -R www-data:www-data .
    cp /usr/src/wp-config.php .
  fi
fi
exec "$@"
END
