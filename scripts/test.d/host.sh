# shellcheck shell=bash disable=SC2154,SC2034 # lib.sh sets build, and run.sh sets logs and reads limitation
# Finds out what this machine can run. With a limitation, scripts/test installs no system packages, boots no guests,
# skips the tests that lack a tool, and reports the tier as PARTIAL.

gojq=github.com/itchyny/gojq/cmd/gojq@v0.12.22

examine_host() {
	limitation=''
	if ((EUID != 0)); then
		limitation="not running as root"
	elif ! unshare --mount --net --pid --fork --mount-proc mount -t tmpfs probe /run 2>/dev/null; then
		limitation="root cannot create namespaces and mounts here"
	else
		export EUCAD_NAMESPACES=1
		on_debian || limitation="this is not Debian 12 or 13"
	fi
	if [ -n "$limitation" ]; then
		export EUCAD_PARTIAL=1
		step "$limitation, so some tests will be left out"
		# shellcheck disable=SC2317 # replaces the one in lib.sh
		packages() { :; }
	fi
	# A container's /dev/shm is often too small for eucad's reserve of free space.
	if [ -w /dev/shm ] && (($(stat -f -c '%a * %S' /dev/shm) >= 4 << 30)); then export EUCAD_TMPFS=/dev/shm; fi
}

# install_jq puts a jq in build/jq if the machine has none, which takes no root.
install_jq() {
	command -v jq >/dev/null || { GOBIN=$build/jq go install "$gojq" && ln -sf gojq "$build/jq/jq"; }
}

leave_out() { echo "=== LEFT OUT: $*" >>"$logs/notes"; }

# has PROGRAM reports whether a step can use it. Without a limitation it is installed, or else the step must fail.
has() {
	[ -z "$limitation" ] || command -v "$1" >/dev/null || ! leave_out "what needs $1, which is not installed"
}

has_node() { [ -z "$limitation" ] || node_is_current || ! leave_out "what needs Node.js $node_version"; }

# runnable_packages filters a list of packages. Tests assume that root can create namespaces and configure them.
runnable_packages() {
	local package
	if ((EUID != 0)) || { [ -n "${EUCAD_NAMESPACES-}" ] && hash ip nft iptables 2>/dev/null; }; then
		cat
		return
	fi
	while read -r package; do
		if grep -qsE 'os\.Gete?uid\(\) != 0' "$package"/*_test.go; then
			leave_out "$package: as root it needs namespaces, ip, nft and iptables; run the tests as another user"
		else
			echo "$package"
		fi
	done
}

# host_key prints a value that changes with the user and the installed programs, on which a cached pass depends.
host_key() {
	local folders
	IFS=: read -ra folders <<<"$PATH"
	{
		echo "$EUID $limitation"
		stat -Lc %Y "${folders[@]}" /var/lib/dpkg/status "$root/scripts/test.d/exec" 2>/dev/null || true
	} | cksum | cut -d ' ' -f 1
}
