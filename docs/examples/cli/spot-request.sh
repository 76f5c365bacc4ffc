# shellcheck shell=bash
# Wait for capacity with a Spot request. docs/use/examples.md explains how to run this script.
set -e

# A persistent request also replaces its instance after an interruption.
request=$(aws ec2 request-spot-instances --type persistent --query 'SpotInstanceRequests[0].SpotInstanceRequestId' \
  --launch-specification '{"ImageId": "'"${ami:?}"'", "InstanceType": "t2.nano"}')

# Wait until it is fulfilled, and get its instance.
aws ec2 wait spot-instance-request-fulfilled --spot-instance-request-ids "$request"
requested=$(aws ec2 describe-spot-instance-requests --spot-instance-request-ids "$request" \
  --query 'SpotInstanceRequests[0].InstanceId')
echo "$requested"

# Cancel the request first, or it launches a replacement.
aws ec2 cancel-spot-instance-requests --spot-instance-request-ids "$request" >/dev/null
aws ec2 terminate-instances --instance-ids "$requested" >/dev/null
