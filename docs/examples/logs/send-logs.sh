#!/bin/sh -e
# Sends each line of its input to the log group app, from a guest that has the role logger. It gets the role's
# credentials and the cloud's CA from the metadata service, and needs only curl. docs/use/logs.md shows its use.
metadata() {
  token=$(curl -sSf -X PUT -H 'X-aws-ec2-metadata-token-ttl-seconds: 60' 169.254.169.254/latest/api/token)
  curl -sSf -H "X-aws-ec2-metadata-token: $token" "169.254.169.254/latest/meta-data/$1"
}
field() { echo "$role" | sed -n 's/.*"'"$1"'" *: *"\([^"]*\).*/\1/p'; }
call() {
  role=$(metadata iam/security-credentials/logger)
  curl -sSf https://logs.us-east-1.amazonaws.com/ --cacert /run/cloud-ca.pem -o /dev/null \
    --aws-sigv4 aws:amz:us-east-1:logs --user "$(field AccessKeyId):$(field SecretAccessKey)" \
    -H "X-Amz-Security-Token: $(field Token)" -H "X-Amz-Target: Logs_20140328.$1" \
    -H 'Content-Type: application/x-amz-json-1.1' -d '{"logGroupName": "app", "logStreamName": "'"$stream"'"'"$2"'}'
}
metadata eucad/ca-certificates >/run/cloud-ca.pem
stream=$(metadata instance-id)-$(date +%s)
call CreateLogStream
while read -r line; do
  text=$(printf %s "$line" | tr -d '[:cntrl:]' | sed 's/["\\]/\\&/g')
  [ -z "$text" ] || call PutLogEvents ', "logEvents": [{"timestamp": '"$(date +%s)"'000, "message": "'"$text"'"}]'
done
