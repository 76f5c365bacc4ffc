#!/usr/bin/python3
"""Slurm's ResumeProgram: launches an instance for each node of a host list."""

import sys

from cluster import Cluster, log, requested_nodes, scontrol


def main() -> None:
    waiting = requested_nodes()
    try:
        cluster = Cluster()
        cluster.terminate(waiting)  # in case suspend.py could not reach the cloud
        while waiting:
            scontrol("update", f"NodeName={waiting[0]}", f"NodeAddr={cluster.launch(waiting[0])}")
            waiting.pop(0)
    except Exception as error:
        # Slurm ignores the exit status, and would keep the jobs on these nodes until ResumeTimeout.
        # DOWN requeues them at once, and powering down returns the nodes to service after SuspendTimeout.
        nodes = ",".join(waiting)
        log(f"cannot launch {nodes}: {error}")
        for state in ("DOWN", "POWER_DOWN_FORCE"):
            scontrol("update", f"NodeName={nodes}", f"State={state}", f"Reason={reason(error)}")
        sys.exit(1)


def reason(error: Exception) -> str:
    """All users can read it, so it is only the error's code."""
    response = getattr(error, "response", None) or {}
    return str(response.get("Error", {}).get("Code") or type(error).__name__)


if __name__ == "__main__":
    main()
