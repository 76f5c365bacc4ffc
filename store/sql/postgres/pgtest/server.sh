#!/bin/sh
# server.sh DIR KIND runs PostgreSQL with its data and socket in DIR, and prints "ready". When its input
# closes, as it does however a test process ends, it stops the servers and removes DIR.
#
# KIND is "fast" (nothing is flushed) or "replicated" (durable, with a synchronous standby).
# A third argument lists loopback addresses on which a fast server also listens.
set -eu
dir=$1
for bin in /usr/lib/postgresql/*/bin; do PATH=$bin:$PATH; done
cd "$dir"
exec 3>&1 >log 2>&1

finish() {
	[ -e started ] || cat log primary.log >&3 || true
	for server in standby primary; do pg_ctl -D $server -m immediate stop || true; done
	rm -rf "$dir"
}
trap finish EXIT
trap exit INT TERM HUP

initdb -D primary -U eucad -A trust -E UTF8 --locale=C.UTF-8 --no-sync --no-instructions
cat >>primary/postgresql.conf <<END
listen_addresses = '${3-}'
unix_socket_directories = '$dir'
max_connections = 400
END
[ "$2" != fast ] || cat >>primary/postgresql.conf <<END
fsync = off
full_page_writes = off
wal_level = minimal
max_wal_senders = 0
autovacuum = off
END
pg_ctl -D primary -l primary.log start 3>&-

if [ "$2" = replicated ]; then
	pg_basebackup -h "$dir" -U eucad -D standby -R -c fast
	pg_ctl -D standby -l standby.log -o '-p 5433' start 3>&-
	psql -h "$dir" -U eucad postgres -c "ALTER SYSTEM SET synchronous_standby_names = '*'" -c 'SELECT pg_reload_conf()'
fi
touch started
echo ready >&3
exec 3>&-
read -r _ || true
