// Package wire holds the inputs and outputs of Secrets Manager, generated from AWS's model.
package wire

//go:generate go -C ../../../scripts/genwire run . generate -model model/secretsmanager.json -tables ../../api/secretsmanager

// The token is the ID of the new version, so the handlers recognize a repeated request themselves.
//genwire:set CreateSecretInput.ClientRequestToken role=
//genwire:set PutSecretValueInput.ClientRequestToken role=
//genwire:set RotateSecretInput.ClientRequestToken role=
//genwire:set UpdateSecretInput.ClientRequestToken role=

//genwire:set CreateSecretInput.AddReplicaRegions unsupported=true
//genwire:set CreateSecretInput.Type unsupported=true
//genwire:set RotateSecretInput.ExternalSecretRotationMetadata unsupported=true
//genwire:set RotateSecretInput.ExternalSecretRotationRoleArn unsupported=true
//genwire:set UpdateSecretInput.Type unsupported=true

//genwire:set Filter.Key required=true
//genwire:set Filter.Values required=true

// It matters only with replicas, which are refused.
//genwire:set CreateSecretInput.ForceOverwriteReplicaSecret ignored=true
