# shellcheck shell=bash disable=SC2154 # scripts/lab sets the variables
# The lab of docs/start/cluster.md, for scripts/lab to source. It adds what the page expects of a real site, so that
# the reader types the same commands in both.

cluster_prepare() {
	packages awscli
	mkdir -p "$lab/hosts/outside/bin"
	cluster_kernel
	cluster_ssh
	cluster_aws
}

# cluster_kernel installs a kernel on the head, from which eucad selftest makes its guests. The head does not boot it.
cluster_kernel() {
	unpack_kernel
	mkdir -p "$lab/hosts/head/changed/usr"
	cp -rL "$lab/kernel/lib" "$lab/hosts/head/changed/usr"
}

# cluster_ssh lets plain ssh and scp on "outside" log in to the servers. They neither read nor change ~/.ssh/config and
# ~/.ssh/known_hosts.
cluster_ssh() {
	local dir=$lab/hosts/outside tool
	cat >"$dir/ssh_config" <<-END
		Host * !head
		UserKnownHostsFile "$dir/known_hosts"
		Match all
		Include "$lab/ssh_config"
	END
	for tool in ssh scp; do
		printf '#!/usr/bin/env bash\nexec %q -F %q "$@"\n' "/usr/bin/$tool" "$dir/ssh_config" >"$dir/bin/$tool"
		chmod +x "$dir/bin/$tool"
	done
}

# cluster_aws makes Debian 12's AWS CLI obey AWS_ENDPOINT_URL, as later versions do.
cluster_aws() {
	install /dev/stdin "$lab/hosts/outside/bin/aws" <<-'END'
		#!/bin/sh
		exec /usr/bin/aws --endpoint-url "${AWS_ENDPOINT_URL:?}" "$@"
	END
}
