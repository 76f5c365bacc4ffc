# shellcheck shell=bash
# Shared by the scripts beside this file: source it.
#
# It prints messages, installs the Go toolchain, system packages and AWS clients,
# and starts libvirtd.

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
build=$root/build
go_version=1.27.5
node_version=26
opentofu_version=1.11.5
aws_provider_version=6.46.0
javascript_sdk_version=3.1197.0
javascript_sdk_date=2026-12-24 # pins its dependencies, which do not fit together while AWS publishes a release

step() { printf '\033[1m==> %s\033[0m\n' "$*" >&2; }
die() {
	printf 'error: %s\n' "$*" >&2
	exit 1
}

need_root() { [ "$(id -u)" = 0 ] || die "must run as root to start virtual machines and their networks; try: sudo $0"; }

# load_distro provides the table of distributions: see distro.sh.
load_distro() {
	distro_table=$(<"$root/store/base/distro/table.txt")
	# shellcheck source=store/base/distro/distro.sh
	. "$root/store/base/distro/distro.sh"
}

# on_debian succeeds on the releases whose packages the tests and the test guest are made of.
on_debian() { [ "$(grep -csxE 'ID=debian|VERSION_ID="1[23]"' /etc/os-release)" = 2 ]; }

# wants_packs succeeds if EUCAD_PACKS names some, or if it is not set and this machine can build the default ones.
wants_packs() {
	if [ -v EUCAD_PACKS ]; then [ -n "$EUCAD_PACKS" ]; else on_debian && [ "$(uname -m)" = x86_64 ]; fi
}

wanted_packs() {
	wants_packs || return 0
	if [ -v EUCAD_PACKS ]; then echo "$EUCAD_PACKS"; else "$root/scripts/image/pack" --defaults; fi
}

# packages NAME… installs those packages that are missing.
packages() {
	local missing=() p format
	load_distro
	format=$(distro format)
	for p in "$@"; do
		case $format in
		deb) [ "$(dpkg-query -W -f '${db:Status-Status}' "$p" 2>/dev/null)" = installed ] ;;
		rpm) rpm -q --quiet --whatprovides "$p" ;; # such as curl-minimal, which conflicts with curl
		esac || missing+=("$p")
	done
	[ ${#missing[@]} = 0 ] && return
	step "installing ${missing[*]}"
	if [ "$format" = rpm ]; then
		dnf -y install "${missing[@]}" >"$build/dnf.log" 2>&1 || die "dnf install failed; see $build/dnf.log"
		return
	fi
	command -v apt-get >/dev/null || die "there is neither apt-get nor dnf; see docs/start/requirements.md"
	# Debian starts a daemon as soon as it is installed; where there is no
	# systemd that fails, and libvirtd below starts it.
	[ -n "${apt_updated-}" ] || apt-get update -qq
	apt_updated=1
	DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends -o DPkg::Lock::Timeout=300 \
		"${missing[@]}" >"$build/apt.log" 2>&1 || die "apt-get install failed; see $build/apt.log"
}

# unit_packages installs the programs that the tests without guests run.
unit_packages() {
	packages git qemu-utils nftables iptables iproute2 iputils-ping procps e2fsprogs ovmf awscli python3-boto3 \
		openssh-client busybox-static openssl cloud-init xz-utils bzip2 zstd lz4 zip pigz pbzip2 curl gdisk putty-tools \
		isc-dhcp-client qemu-user libfaketime bind9-dnsutils
}

# libvirt_packages installs what builds and boots the tiny guest.
libvirt_packages() {
	load_distro
	# shellcheck disable=SC2046
	packages $(distro libvirt virsh qemu) $("$root/scripts/image/tiny" --packages)
}

on_debian12() { grep -qsx 'VERSION_ID="12"' /etc/os-release; }

# debian12_packages is packages for those that Debian 13 has dropped. Their tests are skipped there.
debian12_packages() { if on_debian12; then packages "$@"; fi; }

client_packages() { packages python3-libcloud s3cmd rclone restic s3fs && debian12_packages python3-boto; }

# test_packages installs what the guest tests, the long tiers and the benchmarks have in common.
test_packages() {
	unit_packages
	libvirt_packages
	client_packages
	debian12_packages packer
	# shellcheck disable=SC2046
	packages udev ntpsec-ntpdig ipxe postgresql gcc libc6-dev xorriso haproxy swtpm-tools \
		$("$root/scripts/image/debian" --packages) $("$root/scripts/image/stock" --packages)
}

# install_opentofu installs OpenTofu and the AWS provider (1.3 GB) from conda-forge.
install_opentofu() {
	local dir=$build/opentofu
	compgen -G "$dir/conda-meta/opentofu-$opentofu_version-*" >/dev/null &&
		compgen -G "$dir/conda-meta/terraform-provider-aws-$aws_provider_version-*" >/dev/null && return
	command -v micromamba >/dev/null || { echo "micromamba is not installed" >&2 && return 1; }
	step "installing OpenTofu $opentofu_version and the AWS provider $aws_provider_version"
	rm -rf "$dir"
	micromamba create -qy -p "$dir" -c conda-forge "opentofu=$opentofu_version" \
		"terraform-provider-aws=$aws_provider_version" >/dev/null || { rm -rf "$dir" && return 1; }
}

node_is_current() { (($(node -p 'parseInt(process.versions.node)' 2>/dev/null || echo 0) >= node_version)); }

# install_node puts a Node.js of at least node_version on the PATH. Debian's own is too old.
install_node() {
	node_is_current && return
	PATH=$build/node/bin:$PATH
	node_is_current && return
	step "installing Node.js $node_version"
	rm -rf "$build/node"
	micromamba create -qy -p "$build/node" -c conda-forge "nodejs=$node_version" >/dev/null ||
		die "cannot install Node.js with micromamba; install Node.js $node_version or later and try again"
}

# install_javascript_sdk installs the EC2 client of the AWS SDK for JavaScript.
install_javascript_sdk() {
	install_node
	local dir=$build/javascript
	grep -qsF "\"version\": \"$javascript_sdk_version\"" "$dir/node_modules/@aws-sdk/client-ec2/package.json" && return
	step "installing the AWS SDK for JavaScript $javascript_sdk_version"
	mkdir -p "$dir"
	npm install --prefix "$dir" --loglevel error --no-package-lock --no-audit --no-fund --ignore-scripts \
		--before "$javascript_sdk_date" "@aws-sdk/client-ec2@$javascript_sdk_version" >/dev/null ||
		{ rm -rf "$dir" && return 1; }
}

# install_cdk installs the AWS CDK in the versions that its example pins.
install_cdk() {
	install_node
	local dir=$build/cdk from=$root/docs/examples/cdk/package.json
	[ -d "$dir/node_modules" ] && cmp -s "$from" "$dir/package.json" && return
	step "installing the AWS CDK"
	mkdir -p "$dir"
	cp "$from" "$dir"
	npm install --prefix "$dir" --loglevel error --no-package-lock --no-audit --no-fund --ignore-scripts >/dev/null ||
		{ rm -rf "$dir" && return 1; }
}

# browser_packages installs what the tests of the console need.
browser_packages() {
	packages chromium fonts-liberation fonts-dejavu-core
	install_node_modules
}

# install_node_modules installs the packages of scripts/browser/package.json, and checks their hashes.
install_node_modules() {
	install_node
	local dir=$build/browser from=$root/scripts/browser
	node_modules=$dir/node_modules
	[ -d "$node_modules" ] && cmp -s "$from/package-lock.json" "$dir/package-lock.json" && return
	step "installing the console's libraries and checkers"
	mkdir -p "$dir"
	cp "$from"/package{,-lock}.json "$dir"
	npm ci --prefix "$dir" --loglevel error --no-audit --no-fund --ignore-scripts >/dev/null ||
		{ rm -rf "$dir" && die "npm cannot install the packages of scripts/browser/package.json"; }
}

# find_go sets up the Go toolchain and its flags.
find_go() {
	install_go
	# All scripts compile alike, so that they share Go's cache. No binary keeps its debugging information.
	GOFLAGS=$(go env GOFLAGS)
	[[ $GOFLAGS == *-dwarf=* ]] || GOFLAGS+=" -trimpath -gcflags=all=-dwarf=false"
	export GOFLAGS
}

# install_go puts a Go of at least go_version on the PATH. Debian 12's own is too
# old to build eucad but not to fetch a newer one, which comes as a module.
install_go() {
	local g
	for g in "$(command -v go || true)" /usr/local/go/bin/go "$build/go/bin/go"; do
		if [ -x "$g" ] && newer "$(GOTOOLCHAIN=local "$g" env GOVERSION 2>/dev/null)"; then
			PATH=$(dirname "$g"):$PATH
			export PATH GOTOOLCHAIN=local
			return
		fi
	done
	load_distro
	# shellcheck disable=SC2046
	packages $(distro go)
	command -v go >/dev/null || die "Go is not installed; install Go $go_version or later and try again"
	step "fetching Go $go_version"
	local name arch dir
	arch=$(cd / && go env GOHOSTARCH)
	name=golang.org/toolchain@v0.0.1-go$go_version.linux-$arch
	(cd / && GOFLAGS="" GOMODCACHE=$build/gomod go mod download "$name") || die "cannot fetch Go $go_version; install it yourself and try again"
	dir=$build/gomod/$name
	rm -rf "$build/go"
	cp -r "$dir" "$build/go"
	chmod -R u+w "$build/go" "$build/gomod"
	rm -rf "$build/gomod"
	chmod +x "$build"/go/bin/* "$build"/go/pkg/tool/*/*
	export PATH=$build/go/bin:$PATH GOTOOLCHAIN=local
}

# newer VERSION succeeds when VERSION ("go1.27.5") is go_version or later.
newer() { [ -n "$1" ] && [ "$(printf '%s\n' "go$go_version" "$1" | sort -V | head -1)" = "go$go_version" ]; }

# build_eucad makes build/eucad, static and stripped.
build_eucad() {
	find_go
	step "building eucad"
	compile_eucad
}

# skip_inlining trades a little of the binary's speed for a faster build: see docs/develop/performance.md. The standard
# library and SQLite, where eucad spends most of its time, are compiled as usual. They are not exempted with the pattern
# "std", because Go 1.27 ignores it for packages that only tests import, and then compiles everything a second time.
skip_inlining() {
	GOFLAGS+=" '-gcflags=eucad/...=-dwarf=false -l' '-gcflags=github.com/...=-dwarf=false -l'"
}

compile_eucad() (
	skip_inlining
	# The compiler is faster with fewer garbage collections, if 2 GiB per core are available for that.
	if awk -v cores="$(nproc)" '$1 == "MemAvailable:" { exit $2 < cores * 2 * 2^20 }' /proc/meminfo; then
		export GOGC=${GOGC:-off} GOMEMLIMIT=${GOMEMLIMIT:-1200MiB}
	fi
	cd "$root" && CGO_ENABLED=0 go build -trimpath -ldflags '-s -w' -o "$build/eucad" .
)

# start_build is build_eucad in the background, until finish_build. It sets traps that stop the build if the script
# exits first.
start_build() {
	find_go # in the foreground, because it may need apt's lock
	step "building eucad in the background"
	build_tmp=$(mktemp -d -p "$build") build_job=''
	trap stop_build EXIT
	trap 'exit 129' HUP
	trap 'exit 130' INT
	trap 'exit 143' TERM
	set -m # a process group, so that one signal reaches all compilers
	GOTMPDIR=$build_tmp compile_eucad </dev/null >"$build_tmp/log" 2>&1 &
	build_job=$!
	set +m
}

finish_build() {
	local status=0
	step "waiting for the build"
	wait "$build_job" || status=$?
	build_job=''
	((status == 0)) && return
	sed '/^go: downloading/d' "$build_tmp/log" >&2
	die "cannot build eucad"
}

stop_build() {
	if [ -n "$build_job" ]; then { kill -- "-$build_job" && wait "$build_job"; } 2>/dev/null || true; fi
	rm -rf "$build_tmp"
}

# alone COMMAND… runs a command in a process namespace of its own, whose process
# 1 is a shell that reaps, as an init does. With the command itself as process 1
# the orphans it gets would stay zombies: a guest would take a second more to
# end, and a namespace of which one was left would never end (pid_namespaces(7)).
alone() {
	# shellcheck disable=SC2016 # the inner shell expands; the exit keeps it from becoming the command
	unshare --pid --fork --kill-child --mount-proc bash -c '"$@"; exit $?' alone "$@"
}

# skipped_benchmarks FILE prints "NAME: REASON" for each skip in the output of go test -v -bench.
skipped_benchmarks() { awk '/^ *--- SKIP/ { sub(/^ +/, "", last); print $3 ": " last } { last = $0 }' "$1"; }

has_systemd() { [ -d /run/systemd/system ]; }

# libvirtd_up has a libvirtd running. KVM that libvirt's QEMU user cannot open
# makes libvirt probe QEMU anew at every start of a guest, for 48 s.
libvirtd_up() {
	local daemon
	load_distro
	if [ -e /dev/kvm ] && ! runuser -u "$(distro qemu-user)" -- test -r /dev/kvm -a -w /dev/kvm; then
		step "giving libvirt's QEMU user access to /dev/kvm"
		chmod 0666 /dev/kvm
	fi
	if has_systemd; then
		start_libvirt || die "cannot start libvirt; see systemctl status $(libvirt_units)"
	elif ! virsh -q -c qemu:///system version >/dev/null 2>&1; then
		step "starting libvirtd directly, because systemd is not running"
		mkdir -p /run/libvirt
		for daemon in $(libvirt_daemons | tr ' ' '\n' | tac); do "$daemon" -d; done
	fi
	for _ in $(seq 100); do
		virsh -q -c qemu:///system version >/dev/null 2>&1 && return
		sleep 0.1
	done
	die "libvirtd is not responding; see /var/log/libvirt or journalctl -u $(libvirt_daemons | cut -d ' ' -f 1)"
}

mkdir -p "$build"

# install_session_plugin puts the plugin of Session Manager in build/plugin, without the AWS CLI that it asks for.
install_session_plugin() {
	[ -x "$build/plugin/bin/session-manager-plugin" ] ||
		micromamba create -qy --no-deps -p "$build/plugin" -c conda-forge aws-session-manager-plugin </dev/null >/dev/null ||
		step "cannot install the plugin of Session Manager, so its tests will be skipped"
}
