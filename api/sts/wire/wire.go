// Package wire holds the inputs and outputs of STS, generated from AWS's model.
package wire

//go:generate go -C ../../../scripts/genwire run . generate -model model/sts.json -tables ../../api/sts
