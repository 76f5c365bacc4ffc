// Package wire holds the inputs and outputs of STS, generated from AWS's model.
package wire

//go:generate go -C ../../../scripts/genwire run . generate -model model/sts.json -tables ../../api/sts

//genwire:set *Input.AccessKeyId sensitive=true
//genwire:set *Input.EncodedMessage sensitive=true
//genwire:set *Input.ExternalId sensitive=true
//genwire:set *Input.TokenCode sensitive=true

// The handlers take the account from this.
//genwire:set *Input.RoleArn pattern=arn:aws:iam::\d{12}:[!-~]+

// The API reference has these limits, but the model does not.
//genwire:set *Input.Policy max=2048
//genwire:set *Input.PolicyArns max=10

// It needs IAM Identity Center.
//genwire:set AssumeRoleInput.ProvidedContexts unsupported=true
