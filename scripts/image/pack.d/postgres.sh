# shellcheck shell=bash disable=SC2154,SC2034 # pack sets here, name, root and work, and reads version
# The packs of PostgreSQL. Guests mount them at /var/lang. Each database starts as a copy of the directory "data".

postgres_programs=(postgres psql pgbench pg_dump pg_restore)

# Users may create these besides those that PostgreSQL trusts. None reads a file or runs a program for them. dblink
# is missing because it passes any option to libpq, and some of those name files.
postgres_extensions=(autoinc bloom insert_username moddatetime pg_buffercache pg_freespacemap pg_prewarm
	pg_stat_statements pg_visibility pgrowlocks pgstattuple postgres_fdw sslinfo vector)

fill_postgres() {
	local major=${name#postgres} bin share program vector=()
	if has_conda; then
		bin=bin share=share
		if micromamba create --dry-run --quiet --yes --prefix "$root" --override-channels --channel conda-forge \
			"postgresql=$major" pgvector &>/dev/null; then vector=(pgvector); fi
		from_conda "postgresql=$major" "${vector[@]}"
		rm -rf "$root"/{sbin,lib/pgxs,share/{gtk-doc,locale}}
	else
		bin=lib/postgresql/$major/bin share=share/postgresql/$major
		if apt-cache show "postgresql-$major-pgvector" &>/dev/null; then vector=("postgresql-$major-pgvector"); fi
		from_debian "postgresql-$major" "${vector[@]}"
		# The JIT compiler would triple the size.
		rm -rf "${root:?}"/{bin,sbin,lib/{llvm*,ssl,x86_64-linux-gnu/lib{LLVM,z3}*,postgresql/*/lib/{bitcode,llvmjit*}}}
		mkdir "$root/bin"
		for program in "${postgres_programs[@]}"; do ln -s "../$bin/$program" "$root/bin"; done
	fi
	((${#vector[@]})) || echo "$name has no pgvector, because its source has none for this version" >&2
	postgres_trust "$root/$share/extension"
	postgres_locale
	postgres_initialize "$bin"
	for program in "$root/$bin"/*; do [[ " ${postgres_programs[*]} " == *" ${program##*/} "* ]] || rm "$program"; done
	version=$(LD_LIBRARY_PATH=$root/lib/x86_64-linux-gnu "$root/bin/postgres" --version | awk '{ print $3 }')
	echo "$name" >"$root/runtime"
	echo "$version" >"$root/version"
}

# postgres_trust DIR leaves only the extensions that users may create.
postgres_trust() {
	local control
	for control in "$1"/*.control; do
		if grep -q '^trusted = true' "$control"; then continue; fi
		if [[ " ${postgres_extensions[*]} " == *" $(basename "$control" .control) "* ]]; then
			printf '\ntrusted = true\n' >>"$control"
		else
			rm -f "$control" "${control%.control}"--*.sql
		fi
	done
	sed -Ei 's/^REVOKE ALL ON (FUNCTION pg_stat_statements_reset.*) FROM PUBLIC;/&\nGRANT ALL ON \1 TO rds_superuser;/' \
		"$1"/pg_stat_statements--*.sql
	echo 'GRANT USAGE ON FOREIGN DATA WRAPPER postgres_fdw TO rds_superuser WITH GRANT OPTION;' \
		>>"$1/postgres_fdw--1.0.sql"
}

# postgres_locale compiles the databases' locale, for hosts that lack it: this one may.
postgres_locale() {
	local locales
	locales=$(versions locales)
	unpack "$work/locales" "$build/deb" "$locales"
	mkdir -p "$root/lib/locale"
	I18NPATH=$work/locales/usr/share/i18n localedef --no-archive -i en_US -f UTF-8 "$root/lib/locale/en_US.utf8"
}

# postgres_initialize BIN makes the directory "data". PostgreSQL refuses to run as root, and another user may be unable
# to reach the build directory, so it works in a copy.
postgres_initialize() (
	stage=$(mktemp -d /tmp/XXXX)
	trap 'rm -rf "$stage"' EXIT
	cp -a "$root/." "$stage"
	cd "$stage" || exit
	sed -i "s|/var/lang|$stage|g" "$1"/{initdb,postgres} # conda-forge's have their place built in; both are as long
	mkdir data path
	printf '#!/bin/sh\necho C.utf8; echo en_US.utf8\n' >path/locale # initdb makes collations of what this lists
	chmod -R a+rX . && chmod +x path/locale
	run=(env -i "PATH=$stage/path:$stage/$1" "LD_LIBRARY_PATH=$stage/lib/x86_64-linux-gnu" "LOCPATH=$stage/lib/locale"
		TZ=UTC PGDATA=data)
	if ((EUID == 0)); then
		chown 65534:65534 data
		run=(setpriv --reuid 65534 --regid 65534 --clear-groups "${run[@]}")
	fi
	sql() { "${run[@]}" postgres --single -F -j -c exit_on_error=on "$1" >/dev/null; }

	"${run[@]}" initdb --no-sync --data-checksums --encoding UTF8 --locale en_US.UTF-8 --username rdsadmin \
		--auth reject >/dev/null
	echo 'log_checkpoints = off' >>data/postgresql.conf
	sql postgres <"$here/pack.d/postgres.sql"
	# The guest's C library may be newer than this host's. Freezing spares each database the first vacuum.
	for database in template0 template1 postgres rdsadmin; do
		printf '%s;\n\n' "UPDATE pg_collation SET collversion = NULL WHERE collprovider = 'c'" 'VACUUM FREEZE' |
			sql "$database"
	done
	"${run[@]}" pg_resetwal data >/dev/null
	truncate -s 8192 data/pg_wal/0* # the rest is zeros, which the engine adds
	rm -f data/{{pg_hba,pg_ident,postgresql}.conf,postmaster.opts,pg_stat/*}
	cp -r data "$root"
)
