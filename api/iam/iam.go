// Package iam serves AWS Identity and Access Management.
//
// Names are not case-sensitive and do not include the path, so a request does not tell its resource's ARN.
// Each handler therefore authorizes the stored resource, in the transaction that uses it; see authorize.go.
//
// https://docs.aws.amazon.com/IAM/latest/APIReference/
package iam

import (
	"cmp"
	"maps"

	"eucad/api/authz"
	"eucad/api/iam/wire"
	"eucad/api/query"
	"eucad/api/service"
)

type server struct{ service.Deps }

// actions is a file's table of actions. Its entries come from read and write.
type actions = service.Table[*server]

// keepEmpty are the parameters whose empty value must not pass for an absent one. An empty Description or
// ThumbprintList clears it. The others are refused, or a script's unset variable would select the caller, or omit a
// boundary.
var keepEmpty = []string{"Description", "Password", "PermissionsBoundary", "ThumbprintList", "UserName"}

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
	permissions := authz.Declarations{}
	for name, action := range all {
		all[name] = audited(action)
		permissions[name] = authz.InHandler("iam:" + name)
	}
	permissions["ChangePassword"] = authz.Public // the password policy can allow it too, so only its handler decides
	return service.Service{Model: wire.Model, Title: "IAM", Actions: service.Bind(&server{d}, all),
		Taggables:   taggables(d),
		Permissions: permissions, Codes: service.Codes{Invalid: "ValidationError", Unsupported: "UnsupportedOperation"},
		Options: map[string]service.Options{"*": {KeepEmpty: keepEmpty}}}
}

// pathOrRoot returns a Path or PathPrefix parameter, or its default.
func pathOrRoot(path *string) string { return cmp.Or(query.Val(path), "/") }
