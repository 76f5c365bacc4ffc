#!/bin/sh
# A placeholder's batch script. When Slurm preempts it, it has the guests evicted, and ends once the node is empty.
export PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:"$PATH"

# Slurm signals the start of GraceTime only to a job's steps, so it is missed if that was before this one began.
# If eucad fails, the job ends all the same, and its epilog empties the node.
# shellcheck disable=SC2016 # the step's shell expands
exec srun --ntasks=1 --mpi=none --export=ALL /bin/sh -c '
	leave() { trap "" TERM; exec eucad slurm evict; }
	trap leave TERM
	case $(squeue --all --noheader --jobs="$SLURM_JOB_ID" --Format=PreemptTime) in *[0-9]*) leave ;; esac
	sleep infinity &
	wait
	leave'
