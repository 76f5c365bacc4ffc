package secretsmanager

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"eucad/api/authz"
	"eucad/api/policy"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	sm "eucad/store/module/secretsmanager"
)

// permissions leave the actions on a secret to their handlers, which call open. Its ARN, tags and policy then come
// from the transaction that uses it.
func permissions() authz.Declarations {
	all := authz.Declarations{}
	for name := range actions {
		all[name] = authz.Public
	}
	for _, name := range []string{"BatchGetSecretValue", "GetRandomPassword", "ListSecrets"} {
		all[name] = authz.OnAny("secretsmanager:" + name)
	}
	return all
}

// condition returns the service's condition key for a member of a request, unless that is absent.
func condition[T any](name string, member *T) authz.Keys {
	if member == nil {
		return nil
	}
	return authz.Keys{{Name: "secretsmanager:" + name, Values: []string{fmt.Sprint(*member)}}}
}

// authorize checks an action on a secret, which need not exist.
func authorize(ctx context.Context, action string, secret *sm.Secret, keys ...authz.Keys) (err error) {
	p := authz.Permission{Action: "secretsmanager:" + action, Resource: secret.ARN, Owner: secret.AccountID,
		Keys: slices.Concat(keys...)}
	p.Keys.Add("secretsmanager:SecretId", secret.ARN)
	p.Keys.AddIfSet("secretsmanager:resource/AllowRotationLambdaArn", secret.Rotation.Function)
	for key, value := range secret.Tags {
		p.Keys.Add("aws:ResourceTag/"+key, value)
		p.Keys.Add("secretsmanager:ResourceTag/"+key, value)
	}
	// As with a bucket, the owner's root user can always remove a policy that locks everyone out.
	c := authz.From(ctx)
	unlocks := action == "DeleteResourcePolicy" && c.Principal == nil && c.Account == secret.AccountID
	if secret.Policy != "" && !unlocks {
		if p.Policy, err = policy.Load(secret.Policy); err != nil {
			return fmt.Errorf("load the policy of %s: %w", secret.ARN, err)
		}
		p.Policy.Bindings = secret.Bindings
	}
	return authz.Check(ctx, p)
}

// open returns the secret that id names, if the caller may perform the action and it is not marked for deletion.
func (s *server) open(ctx context.Context, rx store.Rx, action, id string, keys ...authz.Keys) (*sm.Secret, error) {
	secret, err := s.openAny(ctx, rx, action, id, keys...)
	if err == nil && !secret.Deleted.IsZero() {
		err = errMarkedForDeletion
	}
	return secret, err
}

var errMarkedForDeletion error = &cloud.Fault{Code: invalidRequest,
	Msg: "You can't perform this operation on the secret because it was marked for deletion."}

// openAny is open for a secret in any state. With the code notFound, it returns the stand-in that find made.
func (s *server) openAny(ctx context.Context, rx store.Rx, action, id string, keys ...authz.Keys) (*sm.Secret, error) {
	secret, exists, err := s.find(ctx, rx, id)
	if err != nil {
		return nil, err
	}
	err = authorize(ctx, action, secret, keys...)
	switch f, denied := errors.AsType[*cloud.Fault](err); {
	case denied:
		f.Msg = strings.Replace(f.Msg, secret.ARN, id, 1) // the suffix would reveal that the secret exists
	case err == nil && !exists:
		err = cloud.Faultf(notFound, "Secrets Manager can't find the specified secret.")
	case err == nil && secret.AccountID != service.Account(ctx):
		err = checkOwner(ctx, rx, secret)
	}
	return secret, cmp.Or(err, checkNotOwned(secret, action))
}

// checkOwner keeps others from using the secrets of an account that cannot make calls itself.
func checkOwner(ctx context.Context, rx store.Rx, secret *sm.Secret) error {
	owner, _, err := store.Accounts.Find(ctx, rx, secret.AccountID)
	if err == nil && (owner.Suspended || owner.State != cloud.AccountActive) {
		return cloud.Faultf(cloud.AccessDeniedJSON, "The account that owns the secret is suspended or being deleted.")
	}
	return err
}
