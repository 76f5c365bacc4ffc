"""Checks the limits of the controller's IAM policy. The argument is an instance outside the cluster."""

import sys
from typing import Any

from botocore.exceptions import ClientError

sys.path.insert(0, "/etc/slurm/burst")
from cluster import Cluster  # noqa: E402

ec2 = Cluster().ec2


def expect(code: str, action: str, **args: Any) -> None:
    got = "success"
    try:
        getattr(ec2, action)(DryRun=True, **args)
    except ClientError as error:
        got = str(error)
    assert f"({code})" in got, f"{action} {args}: got {got}, want {code}"


other = ec2.describe_instances(InstanceIds=sys.argv[1:])["Reservations"][0]["Instances"][0]
tags = [{"Key": "slurm-cluster", "Value": "slurm"}]
launch = {"LaunchTemplate": {"LaunchTemplateName": "slurm"}, "MinCount": 1, "MaxCount": 1,
          "TagSpecifications": [{"ResourceType": "instance", "Tags": tags}]}
changes: list[dict[str, Any]] = [
    {"InstanceMarketOptions": {"MarketType": "spot"}},
    {"InstanceType": "c5.xlarge"},
    {"TagSpecifications": []},
    {"NetworkInterfaces": [{"DeviceIndex": 0, "Groups": [other["SecurityGroups"][0]["GroupId"]]}]},
    {"LaunchTemplate": {}, "ImageId": other["ImageId"], "InstanceType": "c5.large"},
]
expect("DryRunOperation", "run_instances", **launch)
for change in changes:
    expect("UnauthorizedOperation", "run_instances", **{k: v for k, v in (launch | change).items() if v})
expect("UnauthorizedOperation", "terminate_instances", InstanceIds=sys.argv[1:])
expect("UnauthorizedOperation", "create_tags", Resources=sys.argv[1:], Tags=tags)
