"""The handler that both eucad and AWS's emulator run."""

from typing import Any

import boto3

client = boto3.client("sns")  # a service that templates have not loaded


def handler(event: dict[str, Any], context: object) -> dict[str, Any]:
    print("measured", event["n"])
    return event
