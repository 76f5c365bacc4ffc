#!/bin/sh
# A placeholder. Replace it with the commands that install and start your server.
port=80
mkdir -p /srv/www
echo "Version 1 on $(uname -n)" >/srv/www/index.html
if command -v python3 >/dev/null; then
  setsid python3 -m http.server --directory /srv/www $port </dev/null >/dev/null 2>&1 &
else
  busybox httpd -p $port -h /srv/www >/dev/null 2>&1
fi
