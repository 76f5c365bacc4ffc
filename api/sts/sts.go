// Package sts serves the AWS Security Token Service, which issues temporary credentials.
//
// https://docs.aws.amazon.com/STS/latest/APIReference/
package sts

import (
	"eucad/api/authz"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/api/sts/oidc"
	"eucad/api/sts/wire"
)

type server struct {
	service.Deps
	oidc oidc.Verifier
}

// New returns STS.
func New(d service.Deps) service.Service {
	api := query.NewService(query.Service{
		Name:      "sts",
		Dialect:   query.AWSQuery,
		Version:   wire.Version,
		Namespace: "https://sts.amazonaws.com/doc/",
		Known:     wire.Known,

		Exceptions: map[string]query.Exception{"AssumeRoleWithWebIdentity": {Unsigned: true}},
	}, &server{Deps: d}, actions)
	return service.Service{Title: "STS", SDKID: "sts", API: api, Permissions: permissions, ResourcePolicies: true}
}

var actions = map[string]query.Action[*server]{
	"AssumeRole":                 query.Handle((*server).assumeRole),
	"AssumeRoleWithWebIdentity":  query.Handle((*server).assumeRoleWithWebIdentity),
	"DecodeAuthorizationMessage": query.Handle((*server).decodeAuthorizationMessage),
	"GetAccessKeyInfo":           service.Read((*server).getAccessKeyInfo),
	"GetCallerIdentity":          query.Handle((*server).getCallerIdentity),
	"GetFederationToken":         query.Handle((*server).getFederationToken),
	"GetSessionToken":            query.Handle((*server).getSessionToken),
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
