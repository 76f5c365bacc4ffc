// Package iam serves AWS Identity and Access Management.
//
// Names are not case-sensitive and do not include the path, so a request does not tell its resource's ARN.
// Each handler therefore authorizes the stored resource, in the transaction that uses it; see authorize.go.
//
// https://docs.aws.amazon.com/IAM/latest/APIReference/
package iam

import (
	"context"
	"maps"

	"eucad/api/authz"
	"eucad/api/iam/wire"
	"eucad/api/query"
	"eucad/api/service"
)

type server struct{ service.Deps }

// actions is a file's table of actions. Its entries come from read and write.
type actions = map[string]query.Action[*server]

// keepEmpty are the parameters whose empty value must not pass for an absent one. An empty Description clears
// it. The others are refused, or a script's unset variable would select the caller, or omit a boundary.
var keepEmpty = []string{"Description", "Password", "PermissionsBoundary", "UserName"}

// New returns IAM.
func New(d service.Deps) service.Service {
	all := actions{}
	for _, table := range []actions{
		accessKeyActions,
		aliasActions,
		attachmentActions,
		boundaryActions,
		certificateActions,
		detailActions,
		groupActions,
		inlineActions,
		linkedRoleActions,
		loginProfileActions,
		mfaActions,
		oidcActions,
		otherCredentialActions,
		passwordPolicyActions,
		policyActions,
		policyUseActions,
		profileActions,
		reportActions,
		roleActions,
		simulationActions,
		summaryActions,
		tagActions,
		userActions,
		versionActions,
	} {
		maps.Copy(all, table)
	}
	permissions, exceptions := authz.Declarations{}, map[string]query.Exception{}
	for name, action := range all {
		all[name], exceptions[name] = audited(action), query.Exception{KeepEmpty: keepEmpty}
		permissions[name] = authz.InHandler("iam:" + name)
	}
	permissions["ChangePassword"] = authz.Public // the password policy can allow it too, so only its handler decides
	api := query.NewService(query.Service{
		Name:       "iam",
		Dialect:    query.AWSQuery,
		Version:    wire.Version,
		Namespace:  "https://iam.amazonaws.com/doc/",
		Known:      wire.Known,
		Exceptions: exceptions,
	}, &server{d}, all)
	return service.Service{Title: "IAM", SDKID: "iam", API: api, Permissions: permissions}
}

// accountOf returns the caller's account.
func accountOf(ctx context.Context) string { return query.FromContext(ctx).Account }

// convert returns the result of f for each element.
func convert[T, U any](all []T, f func(*T) U) []U {
	out := make([]U, len(all))
	for i := range all {
		out[i] = f(&all[i])
	}
	return out
}

// optional returns nil for "", which leaves the element out of a response.
func optional(text string) *string {
	if text == "" {
		return nil
	}
	return &text
}
