# shellcheck shell=bash
# What eucad install, upgrade, uninstall and node maintain do on a host, as its superuser. The
# first argument names a function. Each can be done again, and one that changes
# something goes on to its end when the connection is cut. The last line on
# standard error says why it failed. store/base/distro/distro.sh precedes this file.
set -u
login_path=$PATH
export LC_ALL=C DEBIAN_FRONTEND=noninteractive PATH=/usr/sbin:/usr/bin:/sbin:/bin
unset EUCAD_DIR
umask 022
cache=/var/cache/eucad
format=$(distro format)

die() {
	echo "$*" >&2
	exit 1
}

installed() {
	case $format in
	deb) dpkg-query -W -f '${db:Status-Status} ${Version}' eucad 2>/dev/null | sed -n 's/^installed //p' ;;
	rpm) rpm -q --quiet eucad && rpm -q --qf '%{VERSION}' eucad ;;
	esac
}

state_dir() { sed -n 's/^EUCAD_DIR=//p' /etc/eucad/eucad.conf 2>/dev/null | tr -d "\"'" | tail -1 | grep . || echo /var/lib/eucad; }

boot_id() { cat /proc/sys/kernel/random/boot_id; }

# A front end with a database has only the store's key.
is_front_end() { [ -e "$(state_dir)/eucad.db" ] || [ -e "$(state_dir)/eucad.db.key" ]; }

# facts [ADDRESS:PORT…] prints NAME=VALUE of the host, and of its way to the first of these that answers.
facts() {
	local dir at
	dir=$(state_dir)
	echo "clock=$(date +%s)"
	echo "boot=$(boot_id)"
	# shellcheck disable=SC1091
	(. /etc/os-release && printf '%s\n' "system=${ID-}" "like=${ID_LIKE-}" "release=${VERSION_ID-}")
	printf '%s\n' "arch=$(uname -m)" "format=$format" "version=$(installed)"
	[ ! -e "$cache/eucad-$(cat $cache/previous).$format" ] || echo "previous=$(cat $cache/previous)"
	echo "name=$(cat "$dir/name" || uname -n)"
	echo "ca=$(sed -n 's/.*"ca":"\([^"]*\)".*/\1/p' "$dir/peer/host.json")"
	if is_front_end; then
		echo frontend=yes
		echo "ca=$(sed '1,/BEGIN CERTIFICATE/d; /END CERTIFICATE/,$d' "$dir/ca/ca.pem" | tr -d '\n')"
	fi
	[ ! -d /run/systemd/system ] || echo systemd=yes
	[ -e /etc/eucad/selinux-policy-installed ] || echo "selinux=$(cat /sys/fs/selinux/enforce)"
	[ ! -x /usr/sbin/semodule ] || echo semodule=yes
	! systemctl -q is-active eucad || echo active=yes
	if on_xen; then echo hypervisor=xen; elif grep -qwE 'vmx|svm' /proc/cpuinfo && [ -e /dev/kvm ]; then echo hypervisor=kvm; fi
	echo "guests=$(find "$dir"/{node/machines,node/volumes,volumes} -maxdepth 1 -name 'i-*' -o -name 'vol-*' | wc -l)"
	echo "free=$(df -Pm /usr /var/cache /var/lib "$dir" | awk 'NR > 1 { print $4 }' | sort -n | head -1)"
	echo "routes=$(ip -4 route | cut -d' ' -f1 | xargs)"
	for at in "$@"; do
		timeout 5 bash -c ": </dev/tcp/${at%:*}/${at##*:}" || continue
		echo "join=$at"
		way_to "${at%:*}"
		break
	done
} 2>/dev/null

# way_to ADDRESS prints the MTU of the device that leads there, and whether packets so large get lost.
way_to() {
	local mtu
	mtu=$(ip -o link show "$(ip -o route get "$1" | sed 's/.* dev \([^ ]*\).*/\1/')" | sed 's/.* mtu \([0-9]*\).*/\1/')
	echo "mtu=$mtu"
	if ping -c 1 -w 2 "$1" >/dev/null && ! ping -c 1 -w 3 -M 'do' -s $((mtu - 28)) "$1" >/dev/null; then echo narrow=yes; fi
}

# describe FILE prints the version and architecture of a package.
describe() {
	local tool=dpkg
	[[ $1 != *.rpm ]] || tool=rpm
	command -v $tool >/dev/null || die "$tool is needed to read it: run $(distro install) $(distro $tool)"
	# shellcheck disable=SC2016 # for dpkg
	case $1 in
	*.rpm) rpm -qp --qf '%{NAME} %{VERSION} %{ARCH}' "$1" ;;
	*) dpkg-deb -W --showformat '${Package} ${Version} ${Architecture}' "$1" ;;
	esac
}

# keep has the installed package be in the cache, and prints its path. One that
# came by apt is packed again. For one that came by dnf it prints nothing: see keepPackage.
keep() {
	local file tree path
	file=$cache/eucad-$(installed).$format
	if ! [ -e "$file" ]; then
		[ -n "$(installed)" ] || die "eucad's package is not installed"
		if [ "$format" = rpm ]; then
			! ln "$cache/$(rpm -q eucad).rpm" "$file" 2>/dev/null || echo "$file" # Ansible's copy
			return
		fi
		mkdir -p $cache && tree=$(mktemp -d) && chmod 0755 "$tree" && mkdir "$tree/DEBIAN" || exit
		dpkg-query -L eucad | while read -r path; do [ ! -f "$path" ] || cp --parents "$path" "$tree" || exit; done || exit
		cp /usr/share/eucad/eucad.conf "$tree/etc/eucad/eucad.conf" || exit # not ours, which may hold secrets
		for path in conffiles md5sums postinst prerm postrm; do cp "/var/lib/dpkg/info/eucad.$path" "$tree/DEBIAN/$path"; done
		dpkg-query -s eucad | grep -vE '^(Status|Conffiles|Config-Version):|^ /' >"$tree/DEBIAN/control"
		dpkg-deb -Zgzip -z1 --build "$tree" "$file.part" >/dev/null && mv "$file.part" "$file"
		rm -rf "$tree"
	fi
	ls "$file"
}

# rpm_contents prints the installed files and then the tags, each as a line "SIZE MODE FLAGS TIME:NAME" and its bytes.
rpm_contents() {
	local numbers path from tag text
	set -o pipefail
	echo rpm contents
	rpm -q --qf '[%{FILEMODES} %{FILEFLAGS} %{FILEMTIMES}:%{FILENAMES}\n]' eucad | while IFS=: read -r numbers path; do
		from=${path/#\/etc\/eucad\/eucad.conf//usr/share/eucad/eucad.conf} # not ours, which may hold secrets
		if [ -d "$from" ]; then
			echo "0 $numbers:$path"
		elif [[ -e $from || ! $from =~ ^/usr/share/(doc|man)/ ]]; then # sites may omit documentation
			stat -Lc "%s $numbers:$path" "$from" && cat "$from" || exit
		fi
	done || exit
	for tag in requires recommends POSTIN PREUN POSTUN SUMMARY DESCRIPTION LICENSE ARCH RELEASE VERSION; do
		case $tag in
		[a-z]*) text=$(rpm -q --$tag eucad) ;;
		*) text=$(rpm -q --qf "%|$tag?{%{$tag}}|" eucad) ;;
		esac || exit
		printf '%d 0 0 0:%s\n%s' ${#text} $tag "$text"
	done
}

# alone waits for whoever else changes this host, and has nothing end it from then on.
alone() {
	trap '' HUP PIPE
	mkdir -p $cache && exec 9<$cache && flock 9 || exit
}

# receive VERSION SUM takes a package from standard input, and prints its path.
receive() {
	local file=$cache/eucad-$1.$format
	mkdir -p $cache || exit
	if ! cat >"$file.$$" || [ "$(sha256sum <"$file.$$")" != "$2  -" ]; then
		rm -f "$file.$$"
		die "the package was damaged in transfer"
	fi
	mv "$file.$$" "$file" && echo "$file"
}

# put VERSION [fetch] installs a package of the cache, and what it needs. With "fetch", it only downloads that.
put() {
	local all log=$cache/log
	local apt=(apt-get -y -q -o DPkg::Lock::Timeout=300 -o Dpkg::Options::=--force-confold --no-install-recommends
		--no-remove --allow-downgrades ${2:+--download-only})
	# shellcheck disable=SC2046,SC2207 # lists of words
	all=("$cache/eucad-$1.$format" $(distro $(distro extras; ! on_xen || distro xen-extras)))
	# shellcheck disable=SC2094 # grep reads what apt has written
	if [ "$format" = deb ]; then
		dpkg --force-confold --configure -a # after a power cut
		"${apt[@]}" install "${all[@]}" ||
			{ ! grep -q '^E: Held' $log && apt-get -q update --error-on=any && "${apt[@]}" install "${all[@]}"; }
	else
		dnf -y ${2:+--downloadonly} install "${all[@]}"
	fi </dev/null >$log 2>&1 9<&- ||
		die "$(grep -E '^(E: [^S]|Error|dpkg: error|  - )' $log | tail -1 | sed 's/^  - //') (see $log)"
}

# prepare VERSION [SUM] gets all that change needs, and fails if the package manager would refuse it.
prepare() {
	[ $# = 1 ] || receive "$@"
	alone
	put "$1" fetch
}

# steps takes a package from standard input, and has its eucad say which of its upgrade steps affect this host.
steps() {
	local new status
	set -o pipefail
	mkdir -p $cache && new=$(mktemp $cache/new.XXXXXX) || exit
	case $format in
	deb) dpkg-deb --fsys-tarfile /dev/stdin ;;
	rpm) rpm2archive - | gzip -d ;;
	esac | tar -xO --wildcards '*usr/bin/eucad' >"$new" && chmod u+x "$new" &&
		"$new" doctor --upgrade-from "$(installed)" --json
	status=$?
	rm -f "$new"
	return $status
}

# install VERSION SUM
install() {
	receive "$@"
	alone
	put "$1"
	start_libvirt enable || true # for an older eucad; a newer one's setup does it, and explains a failure
}

# place PATH takes a file from standard input, for root only. It replaces no file that has other content.
place() {
	local new
	mkdir -p "${1%/*}/" && new=$(mktemp "$1.XXXXXX") && cat >"$new" || exit
	[ -e "$1" ] || mv "$new" "$1" || exit
	[ ! -e "$new" ] || cmp -s "$new" "$1" || {
		rm -f "$new"
		die "its $1 differs from this front end's; move it away, or name another file with --set"
	}
	rm -f "$new"
}

# environment [FILE] takes lines of NAME=VALUE from standard input, and sets them for the service.
environment() {
	local conf=${1-/etc/eucad/eucad.conf} line new
	new=$(mktemp "$conf.XXXXXX") && cat "$conf" >"$new" || exit
	while IFS= read -r line; do
		sed -i "/^${line%%=*}=/d" "$new" && printf '%s\n' "$line" >>"$new" || exit
	done
	mv "$new" "$conf"
}

# join SETTING… takes a token from standard input.
join() {
	alone
	eucad setup --token /dev/stdin "$@" >/dev/null
}

# await SECONDS returns when the service answers, or with its last words when it has ended.
await() {
	local pid end=$((SECONDS + $1))
	pid=$(systemctl show --value -p MainPID eucad)
	while [ -e "/proc/$pid" ] && [ $SECONDS -lt $end ]; do
		timeout "$1" eucad metrics >/dev/null 2>&1 && return
		sleep 0.1
	done
	journalctl --sync
	die "eucad failed to start: $(journalctl -q -o cat -n 1 -t eucad | sed 's/^eucad: //')"
}

is_newer() { [ "$(printf '%s\n' "$1" "$2" | sort -V | tail -1)" = "$1" ]; }

# restart_older first closes the sockets that were kept for a newer eucad. An older one may not take them over, and
# could not bind their addresses.
restart_older() {
	systemctl stop 'eucad-sockets-*.scope'
	systemctl restart eucad
}

# change VERSION goes over to a prepared version, and back at once if that does not
# start: a node that is away for long loses its guests to others.
change() {
	local was why time=15 # less than a lease lasts
	! is_front_end || time=600 # a store may have to be changed
	alone
	was=$(installed)
	if [ "$was" = "$1" ]; then
		systemctl restart eucad && await $time
		return
	fi
	[ -z "$was" ] || keep >/dev/null || exit
	if why=$({ put "$1" && { is_newer "$1" "$was" || restart_older; } && await $time; } 2>&1); then
		echo "$was" >$cache/previous
		find $cache -name 'eucad-*' ! -name "eucad-$was.$format" ! -name "eucad-$1.$format" -delete
		return
	fi
	put "$was" && restart_older && await $time && die "$why; rolled back to $was"
}

firewall() { eucad doctor --firewall --json; }

backup() { eucad backup; }

# shutting_down also succeeds while a shutdown is scheduled, or delayed by an inhibitor.
shutting_down() {
	[ -e /run/systemd/shutdown/scheduled ] || [ "$(systemctl is-system-running)" = stopping ] ||
		[ "$(busctl get-property org.freedesktop.login1 /org/freedesktop/login1 org.freedesktop.login1.Manager \
			PreparingForShutdown)" = "b true" ]
} 2>/dev/null

# ready takes an operator's check from standard input. One that hangs counts as failed.
ready() {
	local command
	command=$(cat)
	PATH=$login_path:$PATH timeout -v -k 5 120 bash -c "$command" >&2
}

# start_command ATTEMPT takes an operator's command from standard input, and starts it in a session of its own, which
# holds the lock of alone until the command ends.
start_command() {
	local command
	command=$(cat)
	alone
	trap - HUP PIPE
	rm -f $cache/maintenance.*
	(umask 077 && touch $cache/maintenance.{log,"$1"}) && sync $cache || exit
	PATH=$login_path:$PATH setsid -f bash -c "$(declare -f shutting_down supervise); supervise \"\$@\"" eucad \
		"$command" "$cache/maintenance.$1" </dev/null >$cache/maintenance.log 2>&1
}

# supervise COMMAND FILE writes the exit status to the file. The command's own reboot may end it with a signal.
supervise() {
	local status=0
	trap : HUP TERM
	bash -c "$1" 9<&- || status=$?
	trap '' HUP TERM
	if [[ $status =~ ^(129|143)$ ]] && shutting_down; then status=0; fi
	echo "$status" >"$2" && sync "$2"
}

# command_state ATTEMPT prints the boot ID, the command's state or exit status, and its last line.
command_state() {
	local state=running file=$cache/maintenance.$1
	if [ ! -e "$file" ]; then
		state=unknown
	elif flock -n -s $cache true; then
		state=$(grep . "$file" || echo killed)
	fi
	! shutting_down || state=stopping
	echo "$(boot_id) $state $(tail -n 1 $cache/maintenance.log 2>/dev/null | tail -c 300)"
}

remove() {
	alone
	if command -v eucad >/dev/null; then
		systemctl -q disable --now eucad
		start_libvirt # purge asks it for guests
		[ ! -e "$(state_dir)" ] || eucad purge --yes || exit
	fi
	case $format in
	deb) dpkg --purge eucad ;;
	rpm) ! rpm -q --quiet eucad || rpm -e eucad ;;
	esac >/dev/null || exit
	rm -rf $cache /etc/eucad /run/libvirt/eucad
}

"$@"
