#!/bin/sh
# Slurm's Prolog and Epilog for nodes that eucad borrows, from: eucad print slurm-hook
# It fails, which drains the node, only if a guest remains or PCI devices cannot be returned.

# Slurm sets no PATH. This one must have eucad and squeue.
export PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
gate=/run/eucad-batch
hook=${SLURM_SCRIPT_CONTEXT%_slurmd}

lent() { [ -e $gate/grant ] || [ -e $gate/revoked ] || [ -e $gate/rebound ]; }

# Most jobs end here, without starting a program.
lent || [ "$hook $SLURM_JOB_UID $SLURM_JOB_PARTITION" = "prolog 0 eucad" ] || exit 0

deadline=$(($(date +%s) + 290))
timeout -s KILL 360 eucad slurm "$hook" && exit 0

# eucad may be missing or damaged. Close the node without it, and let its daemon evict the guests.
occupied() {
	for start in "$gate"/start.*; do
		[ -e "$start" ] || continue
		[ -z "$(find "$start" -mmin -2)" ] && flock -ns 3 3<"$start" || return 0
	done
	grep -alsE 'guest=i-[0-9a-f]{17}.*,product=eucad,' /proc/[0-9]*/cmdline | grep -q .
}

mv -f $gate/grant $gate/revoked 2>/dev/null || [ ! -e $gate/grant ] || exit 1
while [ -e $gate/enabled ] && occupied; do
	if [ "$(date +%s)" -ge $deadline ]; then
		echo "this node still has guests; repair eucad and run eucad node reclaim --wait, or reboot"
		exit 1
	fi
	sleep 1
done
if [ -e $gate/rebound ]; then
	read -r program addresses <$gate/rebound
	# shellcheck disable=SC2086 # one argument for each address
	timeout -s KILL 60 "$program" reclaim $addresses || exit 1
fi
rm -f $gate/revoked $gate/rebound
exit 0
