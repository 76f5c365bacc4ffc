"""Runs a Python handler against Lambda's Runtime API. It must work on Python 3.8 and later."""

from __future__ import annotations

import importlib
import io
import json
import logging
import os
import socket
import sys
import time
import traceback
from types import SimpleNamespace
from typing import AbstractSet, Any, Callable

INNER_NEWLINE = "\x1e"  # keeps the lines of a message in one log event


class Connection:
    """A client of the Runtime API. http.client would cost more than all the rest of a call."""

    def __init__(self) -> None:
        host, port = os.environ["AWS_LAMBDA_RUNTIME_API"].split(":")
        self.socket = socket.socket()
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.socket.connect((host, int(port)))
        self.reader = self.socket.makefile("rb")

    def request(self, method: str, path: str, body: bytes = b"") -> tuple[dict[str, str], bytes]:
        head = f"{method} /2018-06-01/runtime/{path} HTTP/1.1\r\nHost: lambda\r\nContent-Length: {len(body)}\r\n\r\n"
        self.socket.sendall(head.encode() + body)
        if not self.reader.readline().startswith(b"HTTP/1.1 2"):
            sys.exit(f"the Runtime API refused {path}")
        headers = {}
        while line := self.reader.readline().rstrip():
            name, _, value = line.decode(errors="replace").partition(": ")
            headers[name] = value
        return headers, self.reader.read(int(headers["Content-Length"]))


class LambdaContext:
    """The second argument of a handler."""

    def __init__(self, headers: dict[str, str], env: dict[str, str]) -> None:
        self.aws_request_id = headers["Lambda-Runtime-Aws-Request-Id"]
        self.invoked_function_arn = headers.get("Lambda-Runtime-Invoked-Function-Arn")
        self.function_name = env["AWS_LAMBDA_FUNCTION_NAME"]
        self.function_version = env["AWS_LAMBDA_FUNCTION_VERSION"]
        self.memory_limit_in_mb = env["AWS_LAMBDA_FUNCTION_MEMORY_SIZE"]
        self.log_group_name = env["AWS_LAMBDA_LOG_GROUP_NAME"]
        self.log_stream_name = env["AWS_LAMBDA_LOG_STREAM_NAME"]
        self.identity = SimpleNamespace(cognito_identity_id=None, cognito_identity_pool_id=None)
        self.tenant_id = None
        self.client_context = client_context(headers.get("Lambda-Runtime-Client-Context"))
        self._deadline_ms = int(headers["Lambda-Runtime-Deadline-Ms"])

    def get_remaining_time_in_millis(self) -> int:
        return max(self._deadline_ms - int(time.time() * 1000), 0)

    def log(self, message: object) -> None:
        log(str(message))


def client_context(text: str | None) -> SimpleNamespace | None:
    if not text:
        return None
    given = json.loads(text)
    client = given.get("client")
    if client is not None:
        names = ("installation_id", "app_title", "app_version_name", "app_version_code", "app_package_name")
        client = SimpleNamespace(**{name: client.get(name) for name in names})
    return SimpleNamespace(client=client, custom=given.get("custom"), env=given.get("env"))


class Fault(Exception):
    """An error of the runtime, with the type and message that AWS gives it."""

    def __init__(self, kind: str, message: str, trace: list[str] | None = None) -> None:
        super().__init__(message)
        self.kind, self.trace = "Runtime." + kind, trace or []


class LogHandler(logging.Handler):
    request_id = ""

    def filter(self, record: logging.LogRecord) -> Any:
        record.aws_request_id = self.request_id
        return super().filter(record)

    def emit(self, record: logging.LogRecord) -> None:
        try:
            log(self.format(record))
        except Exception:
            self.handleError(record)


class JSONFormatter(logging.Formatter):
    """Writes AWS's fields, and those that a caller has passed as extra."""

    standard = {*vars(logging.makeLogRecord({})), "message", "asctime", "aws_request_id"}

    def format(self, record: logging.LogRecord) -> str:
        fields: dict[str, Any] = {
            "timestamp": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(record.created)),
            "level": record.levelname,
            "message": record.msg if isinstance(record.msg, dict) else record.getMessage(),
            "logger": record.name,
            "requestId": getattr(record, "aws_request_id", ""),
        }
        if record.exc_info and record.exc_info[1]:
            _, error, trace = record.exc_info
            fields.update(errorType=type(error).__name__, errorMessage=str(error))
            fields.update(stackTrace=traceback.format_tb(trace))
        fields.update((name, value) for name, value in vars(record).items() if name not in self.standard)
        return json.dumps(fields, default=str)


def logs_json() -> bool:
    return os.environ.get("AWS_LAMBDA_LOG_FORMAT") == "JSON"


def log(message: str) -> None:
    print(message.rstrip("\n").replace("\n", INNER_NEWLINE) + "\n", end="", file=sys.__stdout__)


def start_logging() -> LogHandler:
    for stream in (sys.stdout, sys.stderr):
        if isinstance(stream, io.TextIOWrapper):
            stream.reconfigure(line_buffering=True, encoding="utf-8", errors="backslashreplace")
    layout = "[%(levelname)s]\t%(asctime)s.%(msecs)03dZ\t%(aws_request_id)s\t%(message)s"
    formatter = logging.Formatter(layout, "%Y-%m-%dT%H:%M:%S")
    formatter.converter = time.gmtime
    handler = LogHandler()
    handler.setFormatter(JSONFormatter() if logs_json() else formatter)
    level = os.environ.get("AWS_LAMBDA_LOG_LEVEL", "").upper().replace("TRACE", "DEBUG")
    if isinstance(logging.getLevelName(level), int):
        logging.getLogger().setLevel(level)
    logging.getLogger().addHandler(handler)
    return handler


def flush() -> None:
    for stream in (sys.__stdout__, sys.__stderr__):
        if stream and not stream.closed:
            stream.flush()


def report(error: Exception, request_id: str) -> bytes:
    """Logs an error, and returns its payload."""
    if isinstance(error, Fault):
        kind, trace = error.kind, error.trace
    else:
        frames = traceback.extract_tb(error.__traceback__)
        kind, trace = type(error).__name__, traceback.format_list([f for f in frames if f.filename != __file__])
    payload = {"errorMessage": str(error), "errorType": kind, "requestId": request_id, "stackTrace": trace}
    if logs_json():
        log(json.dumps({"level": "ERROR", **payload}))
    else:
        log(f"[ERROR] {kind}: {error}\nTraceback (most recent call last):\n{''.join(trace)}")
    return json.dumps(payload).encode()


def search_path() -> list[str]:
    task = os.environ["LAMBDA_TASK_ROOT"]
    layers = os.path.normpath(task + "/../../opt/python")
    return [task, "%s/lib/python%d.%d/site-packages" % (layers, *sys.version_info[:2]), layers]


def shadows(preloaded: AbstractSet[str]) -> bool:
    """Reports whether the function or a layer has its own version of a preloaded module."""
    directories = filter(os.path.isdir, search_path())
    return any(name.partition(".")[0] in preloaded for path in directories for name in os.listdir(path))


def load_handler(name: str) -> Callable[[Any, LambdaContext], Any]:
    module_name, _, function = name.rpartition(".")
    if not module_name:
        raise Fault("MalformedHandlerName", f"Bad handler '{name}': not enough values to unpack (expected 2, got 1)")
    try:
        module = importlib.import_module(module_name.replace("/", ".").lstrip("."))
    except ImportError as e:
        raise Fault("ImportModuleError", f"Unable to import module '{module_name}': {e}") from e
    except SyntaxError as e:
        place = [f'  File "{e.filename}" Line {e.lineno}\n    {e.text}']
        raise Fault("UserCodeSyntaxError", f"Syntax error in module '{module_name}': {e}", place) from e
    if not hasattr(module, function):
        raise Fault("HandlerNotFound", f"Handler '{function}' missing on module '{module_name}'")
    handler: Callable[[Any, LambdaContext], Any] = getattr(module, function)
    return handler


def encode_other(value: Any) -> object:
    if type(value).__name__ == "Decimal":  # DynamoDB's numbers
        return int(value) if value == value.to_integral_value() else float(value)
    if isinstance(value, bytes):
        return value.decode()
    raise TypeError(f"Object of type {type(value).__name__} is not JSON serializable")


ENCODER = json.JSONEncoder(default=encode_other, ensure_ascii=sys.version_info < (3, 12))


def call(handler: Callable[[Any, LambdaContext], Any], body: bytes, context: LambdaContext) -> bytes:
    try:
        event = json.loads(body or b"{}")
    except ValueError as e:
        raise Fault("UnmarshalError", f"Unable to unmarshal input: {e}") from e
    result = handler(event, context)
    try:
        return result if isinstance(result, bytes) else ENCODER.encode(result).encode()
    except Exception as e:
        raise Fault("MarshalError", f"Unable to marshal response: {e}") from e


def main(preloaded: AbstractSet[str] = frozenset()) -> None:
    """Serves calls. preloaded names the modules that a zygote has imported for the function."""
    api, logger = Connection(), start_logging()
    if "_HANDLER" not in os.environ:  # a spare
        os.environ.update(json.loads(api.request("GET", "environment")[1]))
    if preloaded and shadows(preloaded):
        os.execv(sys.executable, [sys.executable, __file__])
    time.tzset()
    sys.path[:0] = search_path()
    env = dict(os.environ)
    try:
        handler = load_handler(env["_HANDLER"])
    except Exception as e:
        api.request("POST", "init/error", report(e, ""))
        sys.exit(1)
    headers, body = api.request("GET", "invocation/next")
    while True:
        logger.request_id = request_id = headers["Lambda-Runtime-Aws-Request-Id"]
        if trace_id := headers.get("Lambda-Runtime-Trace-Id"):
            os.environ["_X_AMZN_TRACE_ID"] = trace_id
        else:
            os.environ.pop("_X_AMZN_TRACE_ID", None)
        try:
            verb, body = "response", call(handler, body, LambdaContext(headers, env))
        except Exception as e:
            verb, body = "error", report(e, request_id)
        flush()
        headers, body = api.request("POST", f"invocation/{request_id}/{verb}?next", body)


if __name__ == "__main__":
    main()
