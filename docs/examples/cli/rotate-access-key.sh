# shellcheck shell=bash
# Rotate an access key. docs/use/examples.md explains how to run this script.
set -e

aws iam create-user --user-name example-intern >/dev/null
new_key() { aws iam create-access-key --user-name example-intern --query 'AccessKey.[AccessKeyId,SecretAccessKey]'; }
read -r key secret < <(new_key)
as_intern() { AWS_ACCESS_KEY_ID=$key AWS_SECRET_ACCESS_KEY=$secret "$@"; }

# A user can have two keys. Create the second, and give it to the programs that use the first.
old_key=$key
read -r key secret < <(new_key)

# Watch when the old key was last used, until that time stops advancing. It lags by up to five minutes.
aws iam get-access-key-last-used --access-key-id "$old_key" --query AccessKeyLastUsed.LastUsedDate

# Deactivate the old key. If a forgotten program now fails, you can activate the key again.
aws iam update-access-key --user-name example-intern --access-key-id "$old_key" --status Inactive

# Check that the new key works, and delete the old one.
as_intern aws sts get-caller-identity --query Arn
aws iam delete-access-key --user-name example-intern --access-key-id "$old_key"

aws iam delete-access-key --user-name example-intern --access-key-id "$key"
aws iam delete-user --user-name example-intern
