# shellcheck shell=bash
# Log a bucket's requests. docs/use/examples.md explains how to run this script.
set -e

aws s3 mb s3://example-demo >/dev/null
echo Welcome | aws s3 cp - s3://example-demo/index.html

# Create a bucket that the logging service can write to. If that bucket has ACLs enabled, the ACL log-delivery-write
# works in place of this policy.
aws s3 mb s3://example-logs >/dev/null
aws s3api put-bucket-policy --bucket example-logs --policy '{"Version": "2012-10-17", "Statement": [{"Effect": "Allow",
  "Principal": {"Service": "logging.s3.amazonaws.com"}, "Action": "s3:PutObject",
  "Resource": "arn:aws:s3:::example-logs/*"}]}'

# Delete the log files after 30 days.
aws s3api put-bucket-lifecycle-configuration --bucket example-logs --lifecycle-configuration \
  '{"Rules": [{"ID": "old", "Status": "Enabled", "Filter": {"Prefix": "demo/"}, "Expiration": {"Days": 30}}]}'

# Enable logging. To disable it later, pass --bucket-logging-status '{}'.
aws s3api put-bucket-logging --bucket example-demo \
  --bucket-logging-status '{"LoggingEnabled": {"TargetBucket": "example-logs", "TargetPrefix": "demo/"}}'

# Make a request, and wait for its record, which takes up to 10 seconds.
aws s3api get-object --bucket example-demo --key index.html example.html >/dev/null
until aws s3 sync --quiet s3://example-logs access-logs &&
  grep -rsho 'REST.GET.OBJECT.*" 200' access-logs; do sleep 2; done

# Remove the policy first, so that no late log file arrives while you empty the bucket.
aws s3api delete-bucket-policy --bucket example-logs
aws s3 rb s3://example-logs --force >/dev/null
aws s3 rb s3://example-demo --force >/dev/null
rm -r example.html access-logs
