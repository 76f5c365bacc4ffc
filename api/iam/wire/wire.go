// Package wire holds the inputs and outputs of IAM, generated from AWS's model.
package wire

//go:generate go -C ../../../scripts/genwire run . generate -model model/iam.json -tables ../../api/iam

// Go has no lookahead, so the handler checks this.
//genwire:set *AccountAliasInput.AccountAlias pattern=
