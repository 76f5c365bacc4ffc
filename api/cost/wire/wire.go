// Package wire holds the inputs and outputs of Cost Explorer, generated from AWS's model.
package wire

//go:generate go -C ../../../scripts/genwire run . generate -model model/ce.json -tables ../../api/cost

//genwire:set Expression.CostCategories unsupported=true
//genwire:set CostCategoryValues.Key pattern=
