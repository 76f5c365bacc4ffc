// Package sts serves the AWS Security Token Service, which issues temporary credentials.
//
// https://docs.aws.amazon.com/STS/latest/APIReference/
package sts

import (
	"eucad/api/authz"
	"eucad/api/service"
	"eucad/api/sts/oidc"
	"eucad/api/sts/wire"
	"eucad/net/outbound"
)

type server struct {
	service.Deps
	oidc oidc.Verifier
}

// New returns STS, which reaches tenants' identity providers through guard.
func New(d service.Deps, guard outbound.Guard) service.Service {
	s := &server{Deps: d, oidc: oidc.Verifier{Guard: guard}}
	return service.Service{Model: wire.Model, Title: "STS", Actions: service.Bind(s, actions),
		Permissions: permissions, ResourcePolicies: true,
		Codes:   service.Codes{Invalid: "ValidationError", Unsupported: "UnsupportedOperation"},
		Options: map[string]service.Options{"AssumeRoleWithWebIdentity": {Unsigned: true}}}
}

var actions = service.Table[*server]{
	"AssumeRole":                 service.Handle((*server).assumeRole),
	"AssumeRoleWithWebIdentity":  service.Handle((*server).assumeRoleWithWebIdentity),
	"DecodeAuthorizationMessage": service.Handle((*server).decodeAuthorizationMessage),
	"GetAccessKeyInfo":           service.Read((*server).getAccessKeyInfo),
	"GetCallerIdentity":          service.Handle((*server).getCallerIdentity),
	"GetFederationToken":         service.Handle((*server).getFederationToken),
	"GetSessionToken":            service.Handle((*server).getSessionToken),
}

var permissions = authz.Declarations{
	// These handlers call checkTrust once they have verified an MFA code or a token.
	"AssumeRole":                authz.Public,
	"AssumeRoleWithWebIdentity": authz.Public,

	"DecodeAuthorizationMessage": authz.OnAny("sts:DecodeAuthorizationMessage"),
	"GetAccessKeyInfo":           authz.OnAny("sts:GetAccessKeyInfo"),
	"GetCallerIdentity":          authz.EndpointOnly("sts:GetCallerIdentity"),
	"GetFederationToken":         authz.Declare(mayFederate),
	"GetSessionToken":            authz.EndpointOnly("sts:GetSessionToken"),
}
