// Package wire holds the inputs and outputs of Service Quotas, generated from AWS's model.
package wire

//go:generate go -C ../../../scripts/genwire run . generate -model model/servicequotas.json -tables ../../api/quotas
