# shellcheck shell=bash disable=SC2154 # the caller sets distro_table to the text of table.txt
# The table for shell scripts, and the choice between libvirt's daemon layouts.

os_release=/etc/os-release
systemd_dir=/run/systemd/system # exists while systemd runs

# distro ROW… prints this host's cells. An unknown distribution gets those of the family whose package manager it has.
distro() {
	local ids
	# shellcheck disable=SC1090
	ids=$(. "$os_release" && echo "${ID-} ${ID_LIKE-}") || true
	if command -v dnf >/dev/null; then ids+=" rhel"; else ids+=" debian"; fi
	awk -F ' *[|] *' -v ids="$ids" -v rows="$*" '
		!/^#/ { for (c = 2; c <= NF; c++) cell[$1, c] = $c == "=" ? cell[$1, c - 1] : $c }
		END {
			for (i = split(ids, id, " "); i > 0; i--)
				for (c = 2; ("systems", c) in cell; c++) if (index(" " cell["systems", c], " " id[i] ":")) column = c
			count = split(rows, row, " ")
			for (i = 1; i <= count; i++) {
				if (!((row[i], column) in cell)) { print "table.txt has no row " row[i] >"/dev/stderr"; exit 1 }
				if (cell[row[i], column] != "-") print cell[row[i], column]
			}
		}' <<<"$distro_table"
}

on_xen() { grep -qs control_d /proc/xen/capabilities; }

# unit_is STATE UNIT succeeds if a unit is active, enabled, or present, which excludes masked.
unit_is() {
	case $1 in
	active) [ "$(systemctl is-active "$2")" = active ] ;; # in a chroot, its status is always 0
	enabled) [[ $(systemctl is-enabled "$2") == enabled* ]] ;;
	present) [[ $(systemctl is-enabled "$2") =~ ^(enabled|disabled|static|indirect|linked) ]] ;;
	esac 2>/dev/null
}

# libvirt_daemons prints those of the layout that runs, else that is enabled, else that is installed, else the default.
# The layouts conflict: starting one stops the other.
libvirt_daemons() {
	local state layout daemons
	for state in active enabled present default; do
		for layout in $(distro layouts); do
			daemons=$(distro "$layout")
			! on_xen || daemons=${daemons/virtqemud/virtxend}
			if [ $state = default ] || unit_is $state "${daemons%% *}.socket" || unit_is $state "${daemons%% *}.service"; then
				echo "$daemons"
				return
			fi
		done
	done
}

# libvirt_units prints a unit for each daemon. Sites that run one with --listen have masked its socket.
libvirt_units() {
	local daemon units=()
	for daemon in $(libvirt_daemons); do
		if unit_is present "$daemon.socket"; then
			units+=("$daemon.socket")
		elif unit_is present "$daemon.service" || ((${#units[@]} == 0)); then # only the main daemon is essential
			units+=("$daemon.service")
		fi
	done
	echo "${units[*]}"
}

# start_libvirt [enable] starts those units, which EL's packages leave stopped until the next boot.
start_libvirt() {
	local unit service
	for unit in $(libvirt_units); do
		service=${unit%.*}.service
		[ -z "${1-}" ] || unit_is enabled "$unit" || unit_is enabled "$service" || systemctl -q enable "$unit" || return
		[ -d "$systemd_dir" ] || continue # an image that is being built starts them at its boot
		unit_is active "$service" || systemctl start "$unit" || return # systemd refuses the socket of a running service
	done
}
