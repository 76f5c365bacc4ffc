# boto 2 went out of service in 2018, and is still in use.
import os
import time
from urllib.parse import urlsplit

import boto.ec2
import boto.sns
import boto.vpc
from boto.exception import EC2ResponseError
from boto.regioninfo import RegionInfo

url = urlsplit(os.environ["URL"])
at = dict(region=RegionInfo(name="test-1", endpoint=url.hostname), port=url.port, is_secure=False)
ec2 = boto.ec2.EC2Connection(**at)
vpc = boto.vpc.VPCConnection(**at)

topic = boto.sns.SNSConnection(**at).create_topic("old")
assert topic["CreateTopicResponse"]["CreateTopicResult"]["TopicArn"].endswith(":old"), topic
assert ec2.get_all_reserved_instances() == []

net = vpc.create_vpc("10.6.0.0/16")
subnet = vpc.create_subnet(net.id, "10.6.1.0/24", availability_zone="test-1b")
group = ec2.create_security_group("old", "a group", vpc_id=net.id)
assert group.authorize("tcp", 22, 22, "10.0.0.0/8")
instance = ec2.run_instances(os.environ["IMAGE"], instance_type="t3.micro", subnet_id=subnet.id, security_group_ids=[group.id],
                             additional_info="reserved, and accepted").instances[0]
while instance.update() != "running":
    time.sleep(0.1)
statuses = ec2.get_all_instance_status([instance.id])
assert [(s.id, s.state_name) for s in statuses] == [(instance.id, "running")], [vars(s) for s in statuses]
instance.add_tag("Name", "old")
found = ec2.get_only_instances(filters={"tag:Name": "old"})
assert [(i.id, i.private_ip_address[:7]) for i in found] == [(instance.id, "10.6.1.")], found

# boto 2 reads the parts of a member that it does not know as those of the enclosing one.
volume = ec2.create_volume(1, "test-1b")
while volume.update() != "available":
    time.sleep(0.1)
volume.attach(instance.id, "/dev/sdf")
snapshot = volume.create_snapshot("old")
address = ec2.allocate_address("vpc")
table = vpc.create_route_table(net.id)
gateway = vpc.create_internet_gateway()
vpc.attach_internet_gateway(gateway.id, net.id)
nic = found[0].interfaces[0]
assert vpc.make_request("AssociateVpcCidrBlock", {"VpcId": net.id, "CidrBlock": "10.7.0.0/16"}).status == 200
for listed, want in [
    (found, dict(state="running", instance_type="t3.micro", placement="test-1b", subnet_id=subnet.id, vpc_id=net.id)),
    (ec2.get_all_network_interfaces([nic.id]), dict(id=nic.id, status="in-use", private_ip_address=nic.private_ip_address)),
    (ec2.get_all_volumes([volume.id]), dict(id=volume.id, size=1, zone="test-1b")),
    (ec2.get_all_volume_status([volume.id]), dict(id=volume.id, zone="test-1b")),
    (ec2.get_all_snapshots([snapshot.id]), dict(id=snapshot.id, volume_id=volume.id, description="old")),
    (ec2.get_all_images([os.environ["IMAGE"]]), dict(id=os.environ["IMAGE"], state="available")),
    (ec2.get_all_addresses(), dict(allocation_id=address.allocation_id)),
    (ec2.get_all_security_groups(group_ids=[group.id]), dict(id=group.id, name="old", description="a group")),
    (ec2.get_all_zones(["test-1b"]), dict(name="test-1b", state="available")),
    (vpc.get_all_vpcs([net.id]), dict(id=net.id, state="available", cidr_block="10.6.0.0/16")),
    (vpc.get_all_subnets([subnet.id]), dict(id=subnet.id, state="available", cidr_block="10.6.1.0/24")),
    (vpc.get_all_route_tables([table.id]), dict(id=table.id, vpc_id=net.id)),
    (vpc.get_all_internet_gateways([gateway.id]), dict(id=gateway.id)),
    (vpc.get_all_network_acls(filters={"vpc-id": net.id}), dict(vpc_id=net.id)),
]:
    assert [{name: getattr(item, name, None) for name in want} for item in listed] == [want], [vars(i) for i in listed]
assert vpc.detach_internet_gateway(gateway.id, net.id) and vpc.delete_route_table(table.id)
try:
    vpc.delete_subnet(subnet.id)
    raise AssertionError("a subnet in use is gone")
except EC2ResponseError as e:
    assert e.error_code == "DependencyViolation", e
instance.terminate()
while instance.update() != "terminated":
    time.sleep(0.1)
assert group.delete()
assert vpc.delete_subnet(subnet.id)
assert vpc.delete_vpc(net.id)
