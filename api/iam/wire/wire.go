// Package wire holds the inputs and outputs of IAM, generated from AWS's model.
package wire

//go:generate go -C ../../../scripts/genwire run . generate -model model/iam.json -tables ../../api/iam

// Go has no lookahead, so the handler checks this.
//genwire:set *AccountAliasInput.AccountAlias pattern=

// A caller may put a secret here, if only by mistake.
//genwire:set *Input.AccessKeyId sensitive=true
//genwire:set *Input.AuthenticationCode? sensitive=true
//genwire:set UploadServerCertificateInput.Certificate* sensitive=true

// Earlier releases accept a prefix without a final slash in every list.
//genwire:set *Input.PathPrefix pattern=/[!-\x7F]*

// Zero turns these off.
//genwire:set *Input.MaxPasswordAge min=0
//genwire:set *Input.PasswordReusePrevention min=0

// The model allows values that have no meaning.
//genwire:set *Input.PolicyArn pattern=arn:[!-~]+
//genwire:set *Input.PermissionsBoundary pattern=arn:[!-~]+
//genwire:set CreateOpenIDConnectProviderInput.Url pattern=[!-~]+
//genwire:set Simulate*Input.ActionNames item.pattern=[\w-]+:[\w*?-]+
//genwire:set UpdateAccessKeyInput.Status enum=Active,Inactive

//genwire:set SimulatePrincipalPolicyInput.PolicyExclusionList unsupported=true
