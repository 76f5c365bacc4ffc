# shellcheck shell=bash
# Set failing messages aside. docs/use/examples.md explains how to run this script.
set -e

# A message that always makes its worker fail would return until it expires. A dead-letter queue keeps it for you to
# inspect. It must be in the same account, and of the same type, standard or FIFO.
url=$(aws sqs create-queue --queue-name example-jobs)
failed=$(aws sqs create-queue --queue-name example-jobs-failed)
arn=$(aws sqs get-queue-attributes --queue-url "$failed" --attribute-names QueueArn --query Attributes.QueueArn)

# Allow two receives of each message.
policy='{"deadLetterTargetArn": "'"$arn"'", "maxReceiveCount": 2}'
aws sqs set-queue-attributes --queue-url "$url" --attributes "RedrivePolicy='$policy'"

# Act as a worker that keeps failing: never delete the message. The visibility timeout of 0 makes it return at once.
aws sqs send-message --queue-url "$url" --message-body broken-photo >/dev/null
for _ in 1 2 3; do
  aws sqs receive-message --queue-url "$url" --visibility-timeout 0 --query 'Messages[].Body'
done

# Read it from the dead-letter queue. Once you have fixed the worker, this moves such messages back:
#   aws sqs start-message-move-task --source-arn "$arn"
aws sqs receive-message --queue-url "$failed" --query 'Messages[].Body'

for queue in "$url" "$failed"; do aws sqs delete-queue --queue-url "$queue"; done
