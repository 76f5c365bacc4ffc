"""What resume.py and suspend.py share. The instances' tags are their only state."""

import configparser
import subprocess
import sys
import syslog
from pathlib import Path

import boto3
from botocore.config import Config


def log(message: str) -> None:
    """Also writes to syslog, because slurmctld discards its programs' output."""
    syslog.openlog("slurm-burst")
    syslog.syslog(message)
    print(message, file=sys.stderr)


def scontrol(*args: str) -> str:
    return subprocess.check_output(["scontrol", *args], text=True, timeout=60)


def requested_nodes() -> list[str]:
    if len(sys.argv) < 2:
        sys.exit(f"usage: {sys.argv[0]} HOSTLIST")
    return scontrol("show", "hostnames", sys.argv[1]).split()


class Cluster:
    """The instances of one stack."""

    def __init__(self) -> None:
        settings = configparser.ConfigParser(interpolation=None)
        settings.read_string(Path(__file__).with_name("cloud.ini").read_text())
        self.stack = settings.get("cloud", "stack")
        self.ec2 = boto3.client(
            "ec2",
            endpoint_url=settings.get("cloud", "endpoint") or "unset",  # never fall back to Amazon's
            region_name=settings.get("cloud", "region"),
            aws_access_key_id=settings.get("cloud", "access_key"),
            aws_secret_access_key=settings.get("cloud", "secret_key"),
            verify=settings.get("cloud", "ca_bundle", fallback="") or True,
            config=Config(connect_timeout=5, read_timeout=20, retries={"mode": "standard", "total_max_attempts": 4}),
        )

    def launch(self, node: str) -> str:
        """Returns the new instance's address. boto3 adds a client token, so a retry launches no second one."""
        tags = [{"Key": "slurm-cluster", "Value": self.stack}, {"Key": "Name", "Value": node}]
        instance = self.ec2.run_instances(
            LaunchTemplate={"LaunchTemplateName": self.stack, "Version": "$Latest"},
            MinCount=1,
            MaxCount=1,
            TagSpecifications=[{"ResourceType": "instance", "Tags": tags}],
        )["Instances"][0]
        log(f"launched {instance['InstanceId']} as {node}")
        return str(instance["PrivateIpAddress"])

    def terminate(self, nodes: list[str]) -> None:
        pages = self.ec2.get_paginator("describe_instances").paginate(Filters=[
            {"Name": "tag:slurm-cluster", "Values": [self.stack]},
            {"Name": "instance-state-name", "Values": ["pending", "running", "stopping", "stopped"]},
        ])
        ids = [
            instance["InstanceId"]
            for instance in pages.search("Reservations[].Instances[]")
            if any(tag["Key"] == "Name" and tag["Value"] in nodes for tag in instance["Tags"])
        ]
        if ids:
            self.ec2.terminate_instances(InstanceIds=ids)
            log(f"terminated {' '.join(ids)}")
