# shellcheck shell=bash disable=SC2154 # scripts/lab sets the variables
# The lab of docs/install/grow.md, for scripts/lab to source. It has the hosts of ha.sh, which run the page's own
# commands, and those of the sections of high-availability.md that its steps link to.

# grow_up installs a single host as first-host.md says, with public addresses as network.md says.
grow_up() {
	local host
	unpack_kernel
	for host in "${ha_hosts[@]}"; do
		ln -sfn "$lab/kernel" "$lab/hosts/$host/state/selftest-kernel"
		echo EUCAD_DIR=/run/eucad >>"$lab/hosts/$host/files/etc/eucad/eucad.conf"
	done
	member host1 || printf '%s\n' --role all --public-range "$ha_range" --public-interface pub >"$lab/hosts/host1/setup"
	start_eucad host1
	await_members
}

# lab_grow [SECTION] runs the blocks that have not run yet, up to the end of that section or of the page.
lab_grow() {
	need_ha
	local steps path file host
	steps=$(split_page grow <"$root/docs/install/grow.md" | tac | sed -n "/\t${1-.*}\$/,\$p" | tac | cut -f1)
	[ -n "$steps" ] || die "docs/install/grow.md has no section \"${1-}\" with commands"
	for path in $steps; do
		path=$(blocks_of "$path") || exit
		for file in $path; do patience=1200 ha_step "$file"; done # a block may boot guests on each host
		for host in "${ha_hosts[@]}"; do start_eucad "$host"; done
	done
}

# blocks_of PATH prints the files of a step of split_page.
blocks_of() {
	[[ $1 == high-availability.md#* ]] || { echo "$1" && return; }
	awk -F '\t' -v anchor="${1#*#}" '{ gsub(/ /, "-", $2) } tolower($2) == anchor { print $1 }' \
		"$lab/ha/high-availability.steps" | grep . || die "$1 has no commands"
}
