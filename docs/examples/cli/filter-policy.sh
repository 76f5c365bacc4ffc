# shellcheck shell=bash
# Deliver only some notifications. docs/use/examples.md explains how to run this script.
set -e

# Subscribe a queue to a topic.
topic=$(aws sns create-topic --name example-news)
url=$(aws sqs create-queue --queue-name example-news)
queue=$(aws sqs get-queue-attributes --queue-url "$url" --attribute-names QueueArn --query Attributes.QueueArn)
policy='{"Statement": {"Effect": "Allow", "Principal": {"Service": "sns.amazonaws.com"},
  "Action": "sqs:SendMessage", "Resource": "'"$queue"'",
  "Condition": {"ArnEquals": {"aws:SourceArn": "'"$topic"'"}}}}'
aws sqs set-queue-attributes --queue-url "$url" --attributes "Policy='$policy'"
subscription=$(aws sns subscribe --topic-arn "$topic" --protocol sqs --notification-endpoint "$queue" \
  --attributes RawMessageDelivery=true)

# A filter policy selects a subscriber's messages by their attributes.
aws sns set-subscription-attributes --subscription-arn "$subscription" --attribute-name FilterPolicy \
  --attribute-value '{"level": ["error"]}'
for level in info error; do
  aws sns publish --topic-arn "$topic" --message "An $level message" \
    --message-attributes "level={DataType=String,StringValue=$level}" >/dev/null
done
aws sqs receive-message --queue-url "$url" --wait-time-seconds 20 --query 'Messages[].Body'

aws sns delete-topic --topic-arn "$topic"
aws sqs delete-queue --queue-url "$url"
