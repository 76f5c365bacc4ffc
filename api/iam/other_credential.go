package iam

import (
	"cmp"
	"context"

	"eucad/api/iam/wire"
	"eucad/api/query"
	"eucad/api/service"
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
func checkUserList(ctx context.Context, rx store.Rx, user *string) error {
	_, err := targetUser(ctx, rx, user)
	_, _, badPage := service.PageStart(ctx)
	return cmp.Or(err, badPage)
}

func (*server) listSSHPublicKeys(
	ctx context.Context, rx store.Rx, in *wire.ListSSHPublicKeysInput,
) (*wire.ListSSHPublicKeysOutput, error) {
	return nil, checkUserList(ctx, rx, in.UserName)
}

func (*server) listSigningCertificates(
	ctx context.Context, rx store.Rx, in *wire.ListSigningCertificatesInput,
) (*wire.ListSigningCertificatesOutput, error) {
	return nil, checkUserList(ctx, rx, in.UserName)
}

func (*server) listServiceSpecificCredentials(
	ctx context.Context, rx store.Rx, in *wire.ListServiceSpecificCredentialsInput,
) (*wire.ListServiceSpecificCredentialsOutput, error) {
	var unknown error
	switch name := query.Val(in.ServiceName); name {
	case "", "bedrock.amazonaws.com", "cassandra.amazonaws.com", "codecommit.amazonaws.com", "logs.amazonaws.com":
	default:
		unknown = cloud.Faultf("NoSuchEntity", "No such service %s is supported for Service Specific Credentials",
			cloud.Clip(name))
	}
	if !query.Val(in.AllUsers) {
		return nil, cmp.Or(checkUserList(ctx, rx, in.UserName), unknown)
	}
	_, _, err := service.PageStart(ctx)
	if in.UserName != nil {
		err = cloud.Faultf("InvalidInput", "AllUsers cannot be combined with UserName.")
	}
	return nil, cmp.Or(authorizeAccount(ctx), err, unknown)
}
