#!/usr/bin/python3
"""Slurm's SuspendProgram and ResumeFailProgram: terminates the instances of a host list."""

import sys

from cluster import Cluster, log, requested_nodes


def main() -> None:
    nodes = requested_nodes()
    try:
        Cluster().terminate(nodes)
    except Exception as error:
        log(f"cannot terminate the instances of {sys.argv[1]}: {error}")
        sys.exit(1)


if __name__ == "__main__":
    main()
