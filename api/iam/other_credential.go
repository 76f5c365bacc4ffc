package iam

import (
	"cmp"
	"context"

	"eucad/api/iam/wire"
	"eucad/api/query"
	"eucad/store"
	"eucad/store/cloud"
)

// These list kinds of credentials that cannot be created here, because no service would accept them.
// Clients such as Terraform call them before they delete a user.
var otherCredentialActions = actions{
	"ListSSHPublicKeys":              read((*server).listSSHPublicKeys),
	"ListServiceSpecificCredentials": read((*server).listServiceSpecificCredentials),
	"ListSigningCertificates":        read((*server).listSigningCertificates),
}

// checkUserList authorizes and validates a request for a list of a user's.
func checkUserList(ctx context.Context, rx store.Rx, user, marker *string, limit *int64) error {
	_, err := targetUser(ctx, rx, user)
	_, _, badPage := parsePage(marker, limit)
	return cmp.Or(err, badPage)
}

func (*server) listSSHPublicKeys(
	ctx context.Context, rx store.Rx, in *wire.ListSSHPublicKeysInput,
) (*wire.ListSSHPublicKeysOutput, error) {
	return &wire.ListSSHPublicKeysOutput{IsTruncated: new(false)},
		checkUserList(ctx, rx, in.UserName, in.Marker, in.MaxItems)
}

func (*server) listSigningCertificates(
	ctx context.Context, rx store.Rx, in *wire.ListSigningCertificatesInput,
) (*wire.ListSigningCertificatesOutput, error) {
	return &wire.ListSigningCertificatesOutput{IsTruncated: new(false)},
		checkUserList(ctx, rx, in.UserName, in.Marker, in.MaxItems)
}

func (*server) listServiceSpecificCredentials(
	ctx context.Context, rx store.Rx, in *wire.ListServiceSpecificCredentialsInput,
) (*wire.ListServiceSpecificCredentialsOutput, error) {
	out := &wire.ListServiceSpecificCredentialsOutput{IsTruncated: new(false)}
	var unknown error
	switch name := query.Val(in.ServiceName); name {
	case "", "bedrock.amazonaws.com", "cassandra.amazonaws.com", "codecommit.amazonaws.com", "logs.amazonaws.com":
	default:
		unknown = cloud.Faultf("NoSuchEntity", "No such service %s is supported for Service Specific Credentials",
			cloud.Clip(name))
	}
	if !query.Val(in.AllUsers) {
		return out, cmp.Or(checkUserList(ctx, rx, in.UserName, in.Marker, in.MaxItems), unknown)
	}
	_, _, err := parsePage(in.Marker, in.MaxItems)
	if in.UserName != nil {
		err = cloud.Faultf("InvalidInput", "AllUsers cannot be combined with UserName.")
	}
	return out, cmp.Or(authorizeAccount(ctx), err, unknown)
}
