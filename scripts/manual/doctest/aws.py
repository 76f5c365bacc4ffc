"""Runs the real AWS CLI without importing it for each call, which takes most of a call's time.

    aws.py serve              imports the CLI, and forks for each connection to the socket on descriptor 3
    aws.py SOCKET ARGUMENT…   runs one call there, with this process's environment, directory, streams and network
"""

import marshal
import os
import socket
import sys
from collections.abc import Callable


def call(path: str, args: list[str]) -> int:
    with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as server:
        server.connect(path)
        request = marshal.dumps((args, dict(os.environ), os.getcwd(), os.umask(0)))
        socket.send_fds(server, [request], [0, 1, 2, os.open("/proc/self/ns/net", os.O_RDONLY)])
        status = server.recv(1)
    if not status:
        sys.exit("aws.py: the CLI ended without an exit status")
    return status[0]


def serve() -> None:
    import ctypes
    import gc
    import signal

    from awscli import clidriver

    setns = ctypes.CDLL(None).setns
    clidriver.create_clidriver()  # imports the plugins
    gc.disable()  # a collection would copy every page in each child
    signal.signal(signal.SIGCHLD, signal.SIG_IGN)
    listener = socket.socket(fileno=3)
    listener.setblocking(True)
    while True:
        with listener.accept()[0] as caller:
            if os.fork() == 0:
                signal.signal(signal.SIGCHLD, signal.SIG_DFL)
                become(caller, setns)
                caller.send(bytes([run(clidriver.main)]))
                os._exit(0)


def become(caller: socket.socket, setns: Callable[[int, int], int]) -> None:
    request, (*streams, network), _, _ = socket.recv_fds(caller, 1 << 20, 4)
    args, environment, directory, umask = marshal.loads(request)
    for number, stream in enumerate(streams):
        os.dup2(stream, number)
    if setns(network, 0) != 0:
        sys.exit("aws.py: cannot enter the caller's network namespace")
    sys.argv = ["aws", *args]
    sys.stdin, sys.stdout = open(0, closefd=False), open(1, "w", closefd=False)
    os.environ.update(environment)  # keeps AWS_DATA_PATH, which the import has set
    os.chdir(directory)
    os.umask(umask)


def run(main: Callable[[], int]) -> int:
    try:
        return main() or 0
    except SystemExit as e:
        return int(e.code or 0)
    finally:
        sys.stdout.flush()
        sys.stderr.flush()


if sys.argv[1] == "serve":
    serve()
else:
    sys.exit(call(sys.argv[1], sys.argv[2:]))
