// Package wire holds the inputs and outputs of KMS, generated from AWS's model.
package wire

//go:generate go -C ../../../scripts/genwire run . generate -model model/kms.json -tables ../../api/kms
