"""Lists everything in the served services: with boto3, or with Cloud Custodian if that is the argument."""
import sys

import boto3
from botocore import xform_name
from botocore.exceptions import ClientError

SERVICES = """acm autoscaling ce cloudformation cloudtrail cloudwatch dlm ec2 elb elbv2 events iam kms logs rbin
    resourcegroupstaggingapi route53 secretsmanager service-quotas sns sqs ssm""".split()

# These describe things that exist, so an empty list would be false.
UNSERVED = """DescribeApplicationStatus DescribeCapacityBlockStatus DescribeCapacityBlocks
    DescribeCapacityReservationTopology DescribeInstanceProperties
    DescribeInstanceTopology DescribePrincipalIdFormat DescribeType
    DescribeVpcClassicLinkDnsSupport ListCostAllocationTags ListGeoLocations ListNodes ListOrganizationsFeatures
    ListTypeVersions""".split()


def list_with_boto3():
    for service in SERVICES:
        client = boto3.client(service)
        model = client.meta.service_model
        for op in map(model.operation_model, model.operation_names):
            if not op.name.startswith(("List", "Describe")) or op.name in UNSERVED:
                continue
            lists = {name for name, shape in op.output_shape.members.items() if shape.type_name == "list"}
            if not lists or op.input_shape and op.input_shape.required_members:
                continue
            try:
                if not lists & getattr(client, xform_name(op.name))().keys():
                    yield f"{service}:{op.name} returns none of {lists}"
            except ClientError as e:  # some need one of their optional parameters
                if "not supported" in str(e) or e.response["ResponseMetadata"]["HTTPStatusCode"] >= 500:
                    yield f"{service}: {e}"


def list_with_custodian():
    from c7n.config import Config
    from c7n.policy import Policy
    from c7n.provider import clouds
    from c7n.resources import load_resources

    def run(resource, **parts):
        config = Config.empty(region="us-east-1", account_id="123456789012", output_dir="custodian")
        return len(Policy({"name": resource, "resource": resource, **parts}, config).run() or [])

    load_resources(("aws.*",))
    # Custodian ignores the configured endpoint for queues.
    clouds["aws"].resources["sqs"].get_client = lambda _: boto3.client("sqs")
    own = {"kms-key": [{"KeyManager": "CUSTOMER"}], "prefix-list": [{"PrefixListName": "app"}]}
    for name, manager in clouds["aws"].resources.items():
        if getattr(manager.resource_type, "service", "") not in SERVICES + ["s3", "s3control"]:
            continue
        if name == "s3-directory":  # S3 Express is a service of its own
            continue
        try:
            count = run(name)
            print(name, count, flush=True)
            if count and "tag" in manager.action_registry:
                run(name, filters=own.get(name, []), actions=[{"type": "tag", "key": name, "value": "seen"}])
                if not run(name, filters=[{"tag:" + name: "seen"}]) and name != "launch-template-version":  # has none
                    yield f"{name} is not found by its new tag"
        except Exception as e:
            yield f"{name}: {e!r}"


sys.exit("\n".join(list_with_custodian() if sys.argv[1:] == ["custodian"] else list_with_boto3()) or 0)
