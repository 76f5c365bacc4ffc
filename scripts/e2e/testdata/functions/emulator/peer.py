"""As a function, this runs AWS's emulator until the call ends. As a program, it is that emulator's runtime client."""

import json
import os
import signal
import sys

from eucad_runtime import Connection  # so that both sides have the same HTTP client


def handler(event: object, context: object) -> None:
    with open("/tmp/emulator.log", "w") as log:
        os.dup2(log.fileno(), 1)
    while os.spawnl(os.P_WAIT, "aws-lambda-rie", "aws-lambda-rie", sys.executable, __file__) == -signal.SIGKILL:
        pass


def serve() -> None:
    import measured

    api = Connection()
    while True:
        headers, body = api.request("GET", "invocation/next")
        event = json.loads(body)
        if event == "restart":
            os.kill(os.getppid(), signal.SIGKILL)
            return
        result = json.dumps(measured.handler(event, None)).encode()
        sys.stdout.flush()
        api.request("POST", f"invocation/{headers['Lambda-Runtime-Aws-Request-Id']}/response", result)


if __name__ == "__main__":
    serve()
