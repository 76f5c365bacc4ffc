# shellcheck shell=bash disable=SC2154,SC2034 # the callers set build, and read cpu_ms and cpu_note
# Counts the CPU time of a shell and of all that it starts, with scripts/cputime.

start_cpu_count() {
	local shell=$BASHPID
	coproc counter { exec "$build/bin/cputime" "$shell"; }
	exec {from_counter}<&"${counter[0]}" {to_counter}>&"${counter[1]}" # subshells get only copies
	read_cpu # waits until it counts
}

# read_cpu sets cpu_ms, and also cpu_note if daemons are not counted.
read_cpu() {
	echo "$BASHPID" >&"$to_counter"
	read -r -u "$from_counter" cpu_ms cpu_note
}

cpu_seconds() { read_cpu && echo $((cpu_ms / 1000)); }
