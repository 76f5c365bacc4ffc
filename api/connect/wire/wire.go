// Package wire holds the inputs and outputs of EC2 Instance Connect, generated from AWS's model.
package wire

//go:generate go -C ../../../scripts/genwire run . generate -model model/ec2-instance-connect.json -tables ../../api/connect

// AWS's pattern for users has a lookahead, and that for zones excludes names that operators can choose.
//genwire:set SendSSHPublicKeyInput.InstanceOSUser pattern=([A-Za-z_]|[0-9]+[A-Za-z@._-])[A-Za-z0-9@._-]*[$]?
//genwire:set SendSSHPublicKeyInput.AvailabilityZone pattern=
//genwire:set SendSSHPublicKeyInput.AvailabilityZone min=1
