// Package secretsmanager serves AWS Secrets Manager, without replication.
//
// https://docs.aws.amazon.com/secretsmanager/latest/apireference/
package secretsmanager

import (
	"eucad/api/delivery"
	"eucad/api/secretsmanager/wire"
	"eucad/api/service"
	sm "eucad/store/module/secretsmanager"
)

type server struct {
	service.Deps
	deliveries *delivery.Queue
	owned      Owned
}

var actions = service.Table[*server]{
	"BatchGetSecretValue":      service.Handle((*server).batchGetSecretValue),
	"CancelRotateSecret":       service.Write((*server).cancelRotateSecret),
	"CreateSecret":             service.Write((*server).createSecret),
	"DeleteResourcePolicy":     service.Write((*server).deleteResourcePolicy),
	"DeleteSecret":             service.Write((*server).deleteSecret),
	"DescribeSecret":           service.Read((*server).describeSecret),
	"GetRandomPassword":        service.Handle((*server).getRandomPassword),
	"GetResourcePolicy":        service.Read((*server).getResourcePolicy),
	"GetSecretValue":           service.Handle((*server).getSecretValue),
	"ListSecretVersionIds":     service.Read((*server).listSecretVersionIDs),
	"ListSecrets":              service.Read((*server).listSecrets),
	"PutResourcePolicy":        service.Write((*server).putResourcePolicy),
	"PutSecretValue":           service.Write((*server).putSecretValue),
	"RestoreSecret":            service.Write((*server).restoreSecret),
	"RotateSecret":             service.Prepare((*server).prepareRotation, (*server).rotateSecret),
	"TagResource":              service.Write((*server).tagResource),
	"UntagResource":            service.Write((*server).untagResource),
	"UpdateSecret":             service.Write((*server).updateSecret),
	"UpdateSecretVersionStage": service.Write((*server).updateSecretVersionStage),
	"ValidateResourcePolicy":   service.Read((*server).validateResourcePolicy),
}

// New returns Secrets Manager.
func New(d service.Deps, deliveries *delivery.Queue, owned Owned) service.Service {
	s := &server{d, deliveries, owned}
	deliveries.Register(sm.Principal, s.runRotation)
	return service.Service{Model: wire.Model, Title: "Secrets Manager", Actions: service.Bind(s, actions),
		Taggables: taggables(d), Work: listWork,
		Permissions: permissions(), ResourcePolicies: true,
		Codes: service.Codes{Unsupported: invalidParameter, PageToken: "InvalidNextTokenException"},
		Options: map[string]service.Options{
			"BatchGetSecretValue": {PageSize: 20}, "DescribeSecret": {Rate: 40_000}, "GetSecretValue": {Rate: 10_000}},
		Controllers: []service.Controller{s.controller()},
	}
}

const (
	alreadyExists    = "ResourceExistsException"
	invalidParameter = "InvalidParameterException"
	invalidRequest   = "InvalidRequestException"
	notFound         = "ResourceNotFoundException"
)
