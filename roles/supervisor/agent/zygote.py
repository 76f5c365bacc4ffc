"""Imports what functions commonly need, and then forks a loader for each request on file descriptor 3.

It runs as root and becomes part of templates, so it never sees a function's code. Python and OpenSSL reseed their
generators after a fork.
"""

from __future__ import annotations

import functools
import gc
import json
import os
import sys
from typing import Any

import eucad_runtime

CHANNEL = 3
OWN_MODULES = set(sys.modules)  # a fresh loader has these too


def cache_service_lists(loaders: Any) -> None:
    """Every session would search botocore's hundreds of directories, which are read-only here, twice."""
    Loader = loaders.Loader
    search = Loader.list_available_services

    def search_only(paths: list[str], type_name: str) -> Any:
        return search(Loader(paths, include_default_search_paths=False), type_name)

    @functools.lru_cache
    def builtin(type_name: str) -> Any:
        return search_only([Loader.BUILTIN_DATA_PATH], type_name)

    def list_available_services(self: Any, type_name: str) -> Any:
        others = [path for path in self.search_paths if path != Loader.BUILTIN_DATA_PATH]
        if others == self.search_paths or type(self.file_loader) is not loaders.JSONFileLoader:
            return search(self, type_name)
        return sorted({*builtin(type_name), *search_only(others, type_name)})

    Loader.list_available_services = loaders.instance_cache(list_available_services)


def preload() -> None:
    import boto3
    import botocore.loaders

    cache_service_lists(botocore.loaders)

    # Making a client imports more modules and compiles regular expressions. It sends nothing.
    for service in ("s3", "sqs"):
        boto3.Session("unused", "unused", region_name="us-east-1").client(service)

    # Every session parses these files. botocore changes what it loads, so each copy is used once.
    files = botocore.loaders.JSONFileLoader
    load_file = files.load_file
    paths = [os.path.join(botocore.loaders.Loader.BUILTIN_DATA_PATH, name) for name in ("endpoints", "partitions")]
    parsed = {path: load_file(files(), path) for path in paths}
    files.load_file = lambda self, path: parsed.pop(path, None) or load_file(self, path)


def enter(request: dict[str, Any]) -> None:
    """Moves this process into its sandbox."""
    for fd, name, flags in ((0, os.devnull, os.O_RDONLY), (1, request["output"], os.O_WRONLY)):
        opened = os.open(name, flags)
        os.dup2(opened, fd)
        os.close(opened)
    os.dup2(1, 2)
    with open(request["cgroup"] + "/cgroup.procs", "w") as procs:
        procs.write("0")
    os.setsid()
    os.chroot(request["root"])
    os.chdir(request["dir"])
    os.setgroups([])
    os.setgid(request["group"])
    os.setuid(request["user"])
    os.environ.update(variable.split("=", 1) for variable in request["env"])


def serve() -> None:
    """Returns in each new process. The second fork makes that a child of the supervisor."""
    with open(CHANNEL, "rb") as requests:
        os.write(CHANNEL, b"0\n")
        for line in requests:
            middle = os.fork()
            if middle == 0:
                enter(json.loads(line))
                if pid := os.fork():
                    os.write(CHANNEL, b"%d\n" % pid)
                    os._exit(0)
                return
            if os.waitpid(middle, 0)[1] != 0:
                os.write(CHANNEL, b'"failed"\n')
    sys.exit()


gc.disable()
preload()
gc.collect()
gc.freeze()  # or the collector would copy every page into each process
gc.enable()
preloaded = {name.partition(".")[0] for name in sys.modules} - OWN_MODULES
sys.path.remove("")
serve()
eucad_runtime.main(preloaded)
