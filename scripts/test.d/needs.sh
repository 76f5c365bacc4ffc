# shellcheck shell=bash disable=SC2154 # lib.sh sets build, and run.sh logs
# What the tiers install and build. The table in tiers.sh names these functions. Long tiers also get test_packages.
# They run in a subshell, so a tier itself must add their programs to PATH.

need_unit() { unit_packages; }
need_libvirt() { libvirt_packages; }
need_all() { test_packages; }
need_postgres() { packages postgresql; }
need_cgo() { packages gcc libc6-dev; }
need_linters() { packages shellcheck flake8 mypy zstd; }
need_eucad() { go build -ldflags '-s -w' -o "$EUCAD_BINARY" .; }
need_node() { if has_node; then install_node_modules; fi; }
need_browser() { if has_node; then browser_packages; fi; }
need_clients() { client_packages && if has_node; then install_javascript_sdk; fi; }
need_cdk() { if has_node; then install_cdk; fi; }
need_tofu() { install_opentofu || step "cannot install OpenTofu, so its tests will be skipped"; }
need_plugin() { install_session_plugin; }
need_dig() { packages bind9-dnsutils openssl; }
need_pooler() { packages pgbouncer; }
need_proxy() { packages tinyproxy-bin; }
need_ansible() { packages ansible; }
need_installer() { packages rpm skopeo umoci podman jq && debian12_packages debian-installer-12-netboot-amd64; }
need_ceph() { packages ceph-mon ceph-mgr ceph-osd ceph-common qemu-block-extra; }
need_patroni() { packages etcd-server patroni python3-etcd ssl-cert keepalived radosgw e2fsprogs procps; }
need_slurm() { packages slurmctld slurmd slurm-client munge; }
need_xen() { scripts/xenlab build >/dev/null; }
need_distros() { scripts/image/trixie --server >/dev/null; }
need_selinux() { scripts/image/selinux >/dev/null && scripts/image/trixie >/dev/null; }
need_stock() { scripts/image/stock >/dev/null; }

need_packs() { build_packs base python3.13 nodejs26.x; }
need_engines() { build_packs base postgres17 mysql8.0; }

build_packs() {
	local name file
	command -v micromamba >/dev/null || return 0 # the tests say why they skip
	# shellcheck disable=SC2046 # a list of names
	packages $(scripts/image/pack --packages)
	mkdir -p "$build/packs"
	for name; do
		file=$build/packs/$name.pack
		if [ ! -e "$file" ] || [ -n "$(find scripts/image/pack* -newer "$file")" ]; then
			scripts/image/pack --build "$build/image" "$name" "$file"
		fi
	done
}

need_workloads() {
	packages osslsigncode xorriso
	# Installing shim would change this machine's boot loader.
	[ -d "$build/shim/usr" ] ||
		(mkdir -p "$build/shim" && cd "$build/shim" && apt-get download -qq shim-signed && dpkg -x ./*.deb . && rm ./*.deb)
}

need_hosts() {
	scripts/image/host >/dev/null &
	scripts/package --quick "$logs/package" >/dev/null # compiles the packager
	wait $!
}

# need_prometheus only unpacks the package, because installing it would start a server. Debian 13 has promtool in a
# package of its own.
need_prometheus() {
	[ -x "$build/prometheus/usr/bin/promtool" ] ||
		(mkdir -p "$build/prometheus" && cd "$build/prometheus" && apt-get download -qq prometheus &&
			{ apt-get download -qq promtool 2>/dev/null || true; } &&
			printf '%s\n' ./*.deb | xargs -I{} dpkg -x {} . && rm ./*.deb) ||
		step "cannot download Prometheus, so its tests will be skipped"
}

# need_exim only unpacks the mail server, because installing it would replace this machine's.
need_exim() {
	packages libgnutls-dane0 libidn12 libdb5.3
	[ -x "$build/exim/usr/sbin/exim4" ] ||
		(mkdir -p "$build/exim" && cd "$build/exim" && apt-get download -qq exim4-daemon-light &&
			dpkg -x ./*.deb . && rm ./*.deb) ||
		step "cannot download Exim, so its test will be skipped"
}

# need_resolved only unpacks systemd-resolved, because installing it would replace /etc/resolv.conf.
need_resolved() {
	packages dbus-daemon dnsmasq-base
	[ -x "$build/resolved/usr/bin/resolvectl" ] ||
		(mkdir -p "$build/resolved" && cd "$build/resolved" && apt-get download -qq systemd-resolved libsystemd-shared &&
			printf '%s\n' ./*.deb | xargs -I{} dpkg -x {} . && rm ./*.deb) ||
		step "cannot download systemd-resolved, so its test will be skipped"
}

# need_glewlwyd unpacks an OpenID Connect provider with its own libraries, because installing it would start a server.
# Its web pages are copied, because it serves no symbolic links.
need_glewlwyd() {
	local dir=$build/glewlwyd
	debian12_packages sqlite3 libcbor0.8 libconfig9 libcurl3-gnutls libjansson4 libmicrohttpd12 libpq5
	[ -d "$dir" ] ||
		(mkdir -p "$dir.new" && cd "$dir.new" &&
			apt-get download -qq glewlwyd{,-common} lib{hoel1.4,iddawc1.1,mariadb3,oath0,orcania2.3} \
				lib{rhonabwy1.1,ulfius2.7,yder2.0} libjs-{bootstrap4,jquery,popper.js} fonts-fork-awesome &&
			printf '%s\n' ./*.deb | xargs -I{} dpkg -x {} . && rm ./*.deb &&
			ln -sf ../templates/config.json usr/share/glewlwyd/webapp/config.json &&
			cp -rL usr/share/glewlwyd/webapp usr/webapp && mv "$dir.new" "$dir") ||
		step "cannot download Glewlwyd, so the test of single sign-on will be skipped"
}

# need_sops compiles sops if micromamba cannot install it, which takes some minutes.
need_sops() {
	local version=3.13.1
	[ -x "$build/sops/bin/sops" ] ||
		micromamba create -qy -p "$build/sops" -c conda-forge "go-sops=$version" &>/dev/null ||
		GOBIN=$build/sops/bin go install "github.com/getsops/sops/v3/cmd/sops@v$version" ||
		step "cannot install sops, so its test will be skipped"
}

# need_inventory installs a current Ansible, and Cloud Custodian where pip reaches an index.
need_inventory() {
	local dir=$build/inventory
	[ -x "$dir/bin/ansible-playbook" ] ||
		micromamba create -qy -p "$dir" -c conda-forge python=3.12 pip ansible=13.4.0 boto3 botocore=1.43.107 >/dev/null ||
		step "cannot install a current Ansible"
	"$dir/bin/python" -m pip install -q --retries 0 c7n==0.9.52 &>/dev/null ||
		step "cannot install Cloud Custodian, so its test will be skipped"
}

need_servers() {
	packages nginx-light nghttp2-client python3-grpcio
	need_minio
}

need_minio() {
	[ -x "$build/minio/bin/minio" ] ||
		micromamba create -qy -p "$build/minio" -c conda-forge minio-server=2025.01.20 >/dev/null ||
		step "cannot install MinIO, so its test and its benchmark will be skipped"
}

# need_guests also compiles the tests, so that no guest boots beside the compiler.
need_guests() {
	need_eucad
	go list -test -export "${guest_packages[@]}" ./scripts/e2e >/dev/null
	scripts/image/tiny --build "$build/image" --kernel "$build/tiny" "$build/tiny.qcow2"
}
