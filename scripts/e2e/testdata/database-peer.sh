#!/bin/sh
# The databases that the benchmarks of RDS set up by hand, in the guest of scripts/image/database-peers. A benchmark
# appends a call of one of these functions. Memory is divided as eucad does it on a db.t3.micro. Each server ends up
# with the database "shop", and the user "owner" with $password.
# shellcheck disable=SC2154 # the benchmark sets password and tunables
set -eu

as_db() {
	env -i PATH=/opt/postgres/bin:/var/lang/bin:/usr/bin:/bin HOME=/tmp LANG=en_US.UTF-8 PGDATA=/data/db PGHOST=/tmp \
		PGDATABASE=postgres GLIBC_TUNABLES="$tunables" /bin/busybox chroot /peer /usr/sbin/chroot --userspec=db:db / "$@"
}

# daemon uses exec, or the shell would keep copies of the caller's output open.
daemon() {
	(exec </dev/null >/dev/console 2>&1 && as_db "$@") &
}

# format DISK DIR mounts a new volume.
format() {
	chroot /peer /sbin/mke2fs -q -t ext4 -E nodiscard,assume_storage_prezeroed=1,root_owner=999:999 "$1"
	mount -t ext4 -o noatime "$1" "/peer$2"
}

prepare() {
	cp -af /dev/null /dev/random /dev/urandom /dev/vd? /peer/dev
	chmod a+rw /peer/dev/null /peer/dev/*random
	mkdir -p /peer/dev/shm
	mount -t tmpfs shm /peer/dev/shm
	for dir in proc sys tmp; do mount -o bind "/$dir" "/peer/$dir"; done
	format /dev/vdb /data
}

start_mysql() {
	prepare
	cat >/peer/etc/my.cnf <<-END
		[mysqld]
		basedir = /var/lang
		lc_messages_dir = /var/lang/share/mysql
		datadir = /data/db
		socket = /tmp/mysql.sock
		secure_file_priv = NULL
		character_set_server = utf8mb4
		mysqlx = OFF
		skip_name_resolve = ON
		performance_schema = OFF
		innodb_buffer_pool_size = 384M
		innodb_log_buffer_size = 8M
		innodb_redo_log_capacity = 128M
		innodb_flush_method = O_DIRECT
		ssl_cert = /etc/db/certificate
		ssl_key = /etc/db/key
		auto_generate_certs = OFF
		sha256_password_auto_generate_rsa_keys = OFF
		caching_sha2_password_auto_generate_rsa_keys = OFF
	END
	cat >/tmp/init.sql <<-END
		CREATE DATABASE shop;
		CREATE USER owner IDENTIFIED BY '$password';
		GRANT ALL ON shop.* TO owner;
	END
	as_db mysqld --defaults-file=/etc/my.cnf --initialize-insecure --init-file=/tmp/init.sql
	daemon mysqld --defaults-file=/etc/my.cnf
}

# settings prints those of every PostgreSQL, with $1 between name and value.
settings() {
	printf "%s$1%s\n" shared_buffers 256MB effective_cache_size 512MB max_wal_size 2GB jit off ssl on \
		ssl_cert_file "'/etc/db/certificate'" ssl_key_file "'/etc/db/key'" unix_socket_directories "'/tmp'" \
		recovery_init_sync_method syncfs
}

add_owner() {
	as_db psql -q -v ON_ERROR_STOP=1 -c "CREATE USER owner PASSWORD '$password' IN ROLE pg_checkpoint" \
		-c 'CREATE DATABASE shop OWNER owner'
}

control() {
	as_db pg_ctl --silent --timeout 600 --log /tmp/postgres.log "$@" </dev/null
}

# start_postgres leaves archiving off, and admits no client during a recovery.
start_postgres() {
	prepare
	as_db initdb --data-checksums --no-instructions >/dev/null
	{
		settings ' = '
		printf '%s\n' "listen_addresses = '*'" 'hot_standby = off'
	} >>/peer/data/db/postgresql.conf
	echo 'hostssl all all all scram-sha-256' >>/peer/data/db/pg_hba.conf
	control start
	add_owner
}

# start_backups archives the log, and takes a full backup. Without compression, pgBackRest restores fastest.
start_backups() {
	format /dev/vdc /repo
	cat >/peer/etc/pgbackrest.conf <<-END
		[global]
		repo1-path=/repo
		repo1-bundle=y
		repo1-retention-full=1
		compress-type=none
		process-max=2
		start-fast=y
		log-level-file=off
		[shop]
		pg1-path=/data/db
		pg1-socket-path=/tmp
	END
	printf '%s\n' 'archive_mode = on' "archive_command = 'pgbackrest --stanza=shop archive-push %p'" \
		>>/peer/data/db/postgresql.conf
	control restart
	backrest stanza-create
	backrest backup --type=full
}

backrest() {
	as_db pgbackrest --stanza=shop "$@"
}

# lose_data leaves only the repository.
lose_data() {
	control stop --mode immediate
	rm -r /peer/data/db
	sync
	echo 3 >/proc/sys/vm/drop_caches
}

# restore TIME
restore() {
	backrest restore --type=time --target="$1" --target-action=promote --target-timeline=current
	control start --no-wait
}

# start_etcd ADDRESS
start_etcd() {
	prepare
	daemon etcd --data-dir /data/etcd --enable-v2 --listen-client-urls http://0.0.0.0:2379 \
		--advertise-client-urls "http://$1:2379"
}

# start_patroni ADDRESS ETCD leaves ttl, loop_wait and retry_timeout at their defaults.
start_patroni() {
	prepare
	cat >/peer/etc/patroni.yml <<END
scope: shop
name: $(hostname | tr - _)
restapi: {listen: '0.0.0.0:8008', connect_address: '$1:8008'}
etcd: {host: '$2:2379'}
bootstrap:
  dcs: {synchronous_mode: true}
  initdb: [data-checksums]
postgresql:
  listen: 0.0.0.0:5432
  connect_address: $1:5432
  data_dir: /data/db
  use_unix_socket: true
  authentication:
    superuser: {username: db}
    replication: {username: replicator, password: '$password'}
  basebackup: {checkpoint: fast}
  pg_hba: [local all all trust, local replication all trust, hostssl all all all scram-sha-256,
    hostssl replication all all scram-sha-256]
  parameters:
$(settings ': ' | sed 's/^/    /')
END
	daemon patroni /etc/patroni.yml
}

# members prints Patroni's view of the cluster.
members() {
	wget -qO- http://127.0.0.1:8008/cluster
}
