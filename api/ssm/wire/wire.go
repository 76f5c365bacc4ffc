// Package wire holds the inputs and outputs of Parameter Store, generated from AWS's model.
package wire

//go:generate go -C ../../../scripts/genwire run . generate -model model/ssm.json -tables ../../api/ssm
