"""The function of TestFunctions. Its event names one of the functions below, and has its arguments."""

import os
import random
import socket
import ssl
import time
import urllib.request
import uuid

import boto3

calls = 0


def handler(event, context):
    global calls
    calls += 1
    return globals()[event.pop("do")](**event)


def echo(text):
    print("said:", text)
    return {"text": text, "calls": calls, "greeting": os.environ.get("GREETING")}


def caller():
    return boto3.client("sts").get_caller_identity()["Arn"]


def identity():
    with open("/proc/sys/kernel/random/boot_id") as f:
        boot = f.read()
    with open("/sys/class/net/eth0/address") as f:
        mac = f.read()
    return {"random": str(random.random()), "urandom": os.urandom(8).hex(), "ssl": ssl.RAND_bytes(8).hex(),
            "uuid": str(uuid.uuid4()), "boot": boot, "mac": mac, "host": socket.gethostname()}


def address():
    s = socket.socket(type=socket.SOCK_DGRAM)
    s.connect(("169.254.172.2", 9))
    return s.getsockname()[0]


def clock():
    return int(time.time())


def ping(host):
    """A closed port refuses at once, unless the network drops the packets."""
    try:
        socket.create_connection((host, 9), timeout=3)
    except OSError as e:
        return type(e).__name__


def metadata():
    try:
        return urllib.request.urlopen("http://169.254.169.254/latest/meta-data/instance-id", timeout=3).status
    except OSError:
        return "refused"


def sleep(seconds):
    print("sleeping")
    time.sleep(seconds)
    return os.environ.get("GREETING")


def loop():
    while True:
        pass


def hog():
    held = []
    while True:
        held.append(b"x" * (16 << 20))


def flood():
    for _ in range(400):
        print("x" * 100_000)
    return "flooded"


def fill():
    with open("/tmp/large", "wb") as f:
        try:
            os.posix_fallocate(f.fileno(), 0, 1 << 30)
        except OSError as e:
            return e.strerror


def enqueue(url, text):
    boto3.client("sqs").send_message(QueueUrl=url, MessageBody=text)


def recurse(n):
    print("depth", n)
    boto3.client("lambda").invoke(FunctionName=os.environ["AWS_LAMBDA_FUNCTION_NAME"], InvocationType="Event",
                                  Payload='{"do": "recurse", "n": %d}' % (n + 1))
