# shellcheck shell=bash
# Notify a queue of uploads. docs/use/examples.md explains how to run this script.
set -e

# Create a queue that S3 may send to. The condition keeps other accounts' buckets out.
account=$(aws sts get-caller-identity --query Account)
arn=arn:aws:sqs:us-east-1:$account:example-uploads
policy='{"Statement": [{"Effect": "Allow", "Action": "sqs:SendMessage", "Resource": "*",
  "Principal": {"Service": "s3.amazonaws.com"},
  "Condition": {"StringEquals": {"aws:SourceAccount": "'"$account"'"}}}]}'
queue=$(aws sqs create-queue --queue-name example-uploads --attributes "Policy='$policy'")

# S3 sends a test message at once, and refuses the setting if the queue's policy does not let it.
aws s3 mb s3://example-uploads >/dev/null
aws s3api put-bucket-notification-configuration --bucket example-uploads --notification-configuration \
  "QueueConfigurations=[{QueueArn=$arn,Events=[s3:ObjectCreated:*]}]"

# Upload an object, and read the queue until a message names its key.
echo hello | aws s3 cp - s3://example-uploads/hello.txt
until aws sqs receive-message --queue-url "$queue" --wait-time-seconds 20 --query 'Messages[].Body' |
  grep -o '"key":"[^"]*"'; do sleep 1; done

aws s3 rb s3://example-uploads --force >/dev/null
aws sqs delete-queue --queue-url "$queue"
