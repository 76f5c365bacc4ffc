# shellcheck shell=bash
# TestContainerImage runs this in new namespaces. $1 holds image.tar, and the bundle that umoci unpacked from it.
set -euo pipefail
(($$ == 1))
cd "$1"
for private in /run /var/lib /dev/shm; do mount -t tmpfs tmpfs "$private"; done
podman --storage-driver vfs load -qi image.tar
podman --storage-driver vfs image exists eucad-sim

address=192.0.2.1 # a published port does not arrive on a loopback address
ip link set lo up
ip address add $address dev lo
mapfile -t command < <(jq -r '.process | .env[], "/usr/sbin/chroot", "--userspec=\(.user.uid):\(.user.gid)",
	"bundle/rootfs", .args[]' bundle/config.json)

get() { curl -fsSL --noproxy '*' -o /dev/null "$@"; }
start() {
	env -i "${command[@]}" "$@" &
	get --retry 60 --retry-delay 1 --retry-all-errors "http://$address:8773/_eucad/health"
}
stop() { kill $! && wait $!; }
export AWS_ACCESS_KEY_ID=test AWS_SECRET_ACCESS_KEY=test AWS_DEFAULT_REGION=us-east-1
ec2() { aws --endpoint-url "http://$address:8773" --output text ec2 "$@"; }

start
stat -c 'owner %u' bundle/rootfs/tmp/*
image=$(ec2 describe-images --filters Name=architecture,Values=x86_64 --query 'Images[0].ImageId')
echo "launched $(ec2 run-instances --image-id "$image" --instance-type t3.micro --query 'Instances[0].InstanceId')"
get -w 'console %{http_code}\n' "http://$address:8780/login"
stop

start --dir /data
vpc=$(ec2 create-vpc --cidr-block 10.0.0.0/16 --query Vpc.VpcId)
stop
start --dir /data
echo "kept $(ec2 describe-vpcs --vpc-ids "$vpc" --query 'Vpcs[0].VpcId')"
stop
