package iam

import (
	"context"

	"eucad/api/iam/wire"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/module/iam"
)

var aliasActions = actions{
	"CreateAccountAlias": write((*server).createAccountAlias),
	"DeleteAccountAlias": write((*server).deleteAccountAlias),
	"ListAccountAliases": read((*server).listAccountAliases),
}

func (*server) createAccountAlias(
	ctx context.Context, tx store.Tx, in *wire.CreateAccountAliasInput,
) (*wire.CreateAccountAliasOutput, error) {
	if err := authorizeAccount(ctx); err != nil {
		return nil, err
	}
	return nil, iam.SetAlias(ctx, tx, service.Account(ctx), *in.AccountAlias)
}

func (*server) deleteAccountAlias(
	ctx context.Context, tx store.Tx, in *wire.DeleteAccountAliasInput,
) (*wire.DeleteAccountAliasOutput, error) {
	if err := authorizeAccount(ctx); err != nil {
		return nil, err
	}
	return nil, iam.DeleteAlias(ctx, tx, service.Account(ctx), *in.AccountAlias)
}

// listAccountAliases returns at most one alias.
func (*server) listAccountAliases(
	ctx context.Context, rx store.Rx, in *wire.ListAccountAliasesInput,
) (*wire.ListAccountAliasesOutput, error) {
	if err := authorizeAccount(ctx); err != nil {
		return nil, err
	}
	aliases, err := iam.Aliases.List(ctx, rx, service.Account(ctx))
	if err != nil {
		return nil, err
	}
	name := func(a *iam.Alias) string { return a.Name }
	page, err := service.PageOf(ctx, aliases, name)
	return &wire.ListAccountAliasesOutput{AccountAliases: service.Convert(page, name)}, err
}
