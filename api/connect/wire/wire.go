// Package wire holds the inputs and outputs of EC2 Instance Connect, generated from AWS's model.
package wire

//go:generate go -C ../../../scripts/genwire run . generate -model model/ec2-instance-connect.json -tables ../../api/connect
