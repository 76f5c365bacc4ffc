"""Answers CloudFormation for a custom resource, with the interface of AWS's module of this name."""

from __future__ import annotations

import json
import urllib.request
from typing import Any

SUCCESS = "SUCCESS"
FAILED = "FAILED"


def send(event: dict[str, Any], context: Any, responseStatus: str, responseData: Any,
         physicalResourceId: str | None = None, noEcho: bool = False, reason: str | None = None) -> None:
    answer = {name: event[name] for name in ("StackId", "RequestId", "LogicalResourceId")}
    answer.update(
        Status=responseStatus,
        Reason=reason or f"See the details in CloudWatch Log Stream: {context.log_stream_name}",
        PhysicalResourceId=physicalResourceId or context.log_stream_name,
        NoEcho=noEcho,
        Data=responseData,
    )
    request = urllib.request.Request(event["ResponseURL"], json.dumps(answer).encode(), {"Content-Type": ""},
                                     method="PUT")
    try:
        with urllib.request.urlopen(request) as response:
            print("Status code:", response.status)
    except OSError as error:
        print("cfnresponse.send failed:", error)
