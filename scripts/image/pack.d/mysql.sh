# shellcheck shell=bash disable=SC2154,SC2034 # pack sets here, name, root and work, and reads version
# The packs of MySQL, for api/rds/engine/mysql. Guests mount them at /var/lang.

fill_mysql() {
	local all=$work/mysql file keep
	has_conda || die "$name comes from conda-forge, because Debian has no MySQL: install micromamba"
	need zic
	from_conda "mysql-server=${name#mysql}" "mysql-client=${name#mysql}" tzdata
	version=$(jq -r 'select(.Name == "mysql-server") | .Version' "$work/packages")
	mv "$root" "$all"

	# The pack gets only what runs. A plugin that it lacks cannot be loaded.
	keep=(bin/{mysqld,mysql,mysqldump} lib/plugin/{semisync_source,semisync_replica,component_reference_cache}.so)
	mkdir -p "$root/template"
	(cd "$all" && cp -rL --parents "${keep[@]}" share/mysql/{charsets,english} "$root")
	(cd "$all" && ldd "${keep[@]}") | awk -v all="$all/" 'index($0, "=> " all) { print $1 }' | sort -u |
		while read -r file; do cp -L "$all/lib/$file" "$root/lib"; done

	# MySQL reads only the transitions that tzdata's own slim files leave out.
	zic -b fat -d "$work/zones" "$all/share/zoneinfo/tzdata.zi"
	{
		echo 'USE mysql;'
		"$all/bin/mysql_tzinfo_to_sql" "$work/zones"
		cat "$here/pack.d/mysql.sql"
	} >"$work/init.sql"
	mysql_template 0
	mysql_template 1
	echo "$name" >"$root/runtime"
	echo "$version" >"$root/version"
}

# mysql_template N archives a new data directory for lower_case_table_names=N, which cannot be changed later.
mysql_template() {
	local data=$work/data$1
	"$root/bin/mysqld" --no-defaults --initialize-insecure --user="$(id -un)" --basedir="$root" --datadir="$data" \
		--init-file="$work/init.sql" --lower-case-table-names="$1" --character-set-server=utf8mb4 --skip-log-bin \
		--innodb-redo-log-capacity=32M --skip-innodb-doublewrite --skip-auto-generate-certs \
		--skip-sha256-password-auto-generate-rsa-keys --skip-caching-sha2-password-auto-generate-rsa-keys \
		2>"$work/mysqld.log" || die "mysqld cannot initialize a data directory: $(cat "$work/mysqld.log")"
	# After a clean shutdown, the server needs no redo log. Most of the other files' blocks are zeros.
	rm -f "$data"/{auto.cnf,'#innodb_redo'/*}
	: >"$data/ib_buffer_pool" # the pages that a start would load
	cp -r --sparse=always "$data" "$data.sparse"
	tar -C "$data.sparse" --sparse --owner=0 --group=0 -cf "$root/template/$1.tar" .
}
