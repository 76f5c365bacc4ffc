package kms

import "fmt"

// defaultPolicy delegates to the IAM policies of an account.
const defaultPolicy = `{
  "Version": "2012-10-17",
  "Id": "key-default-1",
  "Statement": [{
    "Sid": "Enable IAM User Permissions",
    "Effect": "Allow",
    "Principal": {"AWS": "arn:aws:iam::%s:root"},
    "Action": "kms:*",
    "Resource": "*"
  }]
}`

// ResetPolicy gives k the default key policy.
func (k *Key) ResetPolicy() { k.Policy, k.Bindings = fmt.Sprintf(defaultPolicy, k.AccountID), nil }
