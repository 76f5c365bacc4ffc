// Package wire holds the inputs and outputs of the EBS direct APIs, generated from AWS's model.
package wire

//go:generate go -C ../../../scripts/genwire run . generate -model model/ebs.json -tables ../../api/ebs

// Snapshots are EC2's, which also accepts these values.
//genwire:set Tag.Key max=128
//genwire:set Tag.Value max=256
//genwire:set StartSnapshotInput.Description pattern=
//genwire:set StartSnapshotInput.KmsKeyArn pattern=arn:.*
