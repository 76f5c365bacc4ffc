# shellcheck shell=bash disable=SC2154 # scripts/lab sets the variables
# Freezing a host, for scripts/lab to source. Its kernel still forwards packets, answers ARP and
# accepts connections, and scripts/lab run still works on it.

frozen() { [ -e "$lab/hosts/$1/frozen" ]; }

# processes HOST prints the ID and the state of each descendant of the host's process 1. It leaves
# out the one that ends the host with the lab's owner.
processes() {
	ps -e -o pid=,ppid=,state=,args= | awk -v init="$(pid_of "$1")" '
		$5 !~ /lab\.d\/init$/ { parent[$1] = $2; state[$1] = $3 }
		END {
			for (pid in parent) {
				for (p = parent[pid]; p != init && p in parent; p = parent[p]) continue
				if (p == init) print pid, state[pid]
			}
		}'
}

# stop_processes HOST succeeds once it finds none that runs: a process can fork before it stops.
stop_processes() {
	local pids
	mapfile -t pids < <(processes "$1" | awk '$2 !~ /[TZ]/ { print $1 }')
	[ ${#pids[@]} = 0 ] || { kill -STOP "${pids[@]}"; false; }
}

lab_freeze() {
	on "${1-}" true
	touch "$lab/hosts/$1/frozen"
	await "the processes of $1 to stop" stop_processes "$1"
}

lab_thaw() {
	local pids
	on "${1-}" true
	mapfile -t pids < <(processes "$1" | cut -d' ' -f1)
	[ ${#pids[@]} = 0 ] || kill -CONT "${pids[@]}" 2>/dev/null || true # some exit as soon as others continue
	rm -f "$lab/hosts/$1/frozen"
}
