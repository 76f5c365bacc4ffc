# shellcheck shell=bash
# Keep messages in order. docs/use/examples.md explains how to run this script.
set -e

# A FIFO queue delivers the messages of each message group in order, and drops a duplicate that is sent within five
# minutes. Its name must end in .fifo. This one recognizes duplicates by their body.
fifo=$(aws sqs create-queue --queue-name example-steps.fifo --attributes FifoQueue=true,ContentBasedDeduplication=true)
for step in build test test; do
  aws sqs send-message --queue-url "$fifo" --message-group-id release --message-body "$step" >/dev/null
done
aws sqs receive-message --queue-url "$fifo" --max-number-of-messages 10 --query 'Messages[].Body'

aws sqs delete-queue --queue-url "$fifo"
