# shellcheck shell=bash
# Let another account assume a role. docs/use/examples.md explains how to run this script.
set -e

# As the operator, create the second account, and keep its ID.
partner=$(eucad account create example-partner | awk '/^account/ {print $6}')

# Create a role that trusts that account, and that can read EC2's resources. The external ID keeps the partner's other
# customers from tricking it into using your role.
role=$(aws iam create-role --role-name example-auditor --query Role.Arn --assume-role-policy-document '{
  "Version": "2012-10-17",
  "Statement": {"Effect": "Allow", "Principal": {"AWS": "'"$partner"'"}, "Action": "sts:AssumeRole",
                "Condition": {"StringEquals": {"sts:ExternalId": "contract-42"}}}}')
aws iam attach-role-policy --role-name example-auditor --policy-arn arn:aws:iam::aws:policy/AmazonEC2ReadOnlyAccess

# As the second account, assume the role, and use its temporary credentials.
(
  eval "$(eucad credentials --account "$partner" --env)" || exit
  read -r AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY AWS_SESSION_TOKEN < <(aws sts assume-role --role-arn "$role" \
    --role-session-name audit --external-id contract-42 \
    --query 'Credentials.[AccessKeyId,SecretAccessKey,SessionToken]') || exit
  export AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY AWS_SESSION_TOKEN
  aws sts get-caller-identity --query Arn
  aws ec2 describe-vpcs --filters Name=is-default,Values=true --query 'Vpcs[].CidrBlock'
)

aws iam detach-role-policy --role-name example-auditor --policy-arn arn:aws:iam::aws:policy/AmazonEC2ReadOnlyAccess
aws iam delete-role --role-name example-auditor
eucad account delete --now --yes "$partner"
