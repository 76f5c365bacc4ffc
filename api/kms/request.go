package kms

import (
	"context"
	"reflect"
	"strconv"

	"eucad/api/authz"
	"eucad/api/kms/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/api/service/tags"
	"eucad/store"
	"eucad/store/module/kms"
)

// conditionKeys returns those that an action of readKey or changeKey takes from its input.
func conditionKeys(in any) (keys authz.Keys) {
	switch in := in.(type) {
	case *wire.SignInput:
		keys.Add("kms:SigningAlgorithm", *in.SigningAlgorithm)
		keys.Add("kms:MessageType", messageType(in.MessageType))
	case *wire.VerifyInput:
		keys.Add("kms:SigningAlgorithm", *in.SigningAlgorithm)
		keys.Add("kms:MessageType", messageType(in.MessageType))
	case *wire.GenerateMacInput:
		keys.Add("kms:MacAlgorithm", *in.MacAlgorithm)
	case *wire.VerifyMacInput:
		keys.Add("kms:MacAlgorithm", *in.MacAlgorithm)
	case *wire.DeriveSharedSecretInput:
		keys.Add("kms:KeyAgreementAlgorithm", *in.KeyAgreementAlgorithm)
	case *wire.EnableKeyRotationInput:
		keys.Add("kms:RotationPeriodInDays", strconv.Itoa(rotationDays(in)))
	case *wire.PutKeyPolicyInput:
		return bypassKey(query.Val(in.BypassPolicyLockoutSafetyCheck))
	case *wire.ScheduleKeyDeletionInput:
		keys.Add("kms:ScheduleKeyDeletionPendingWindowInDays", strconv.Itoa(pendingDays(in)))
	case *wire.TagResourceInput:
		return tags.From(in.Tags).Keys()
	case *wire.UntagResourceInput:
		return tags.RemovedKeys(in.TagKeys[:min(len(in.TagKeys), tags.Max+1)]) // the action refuses a longer list
	}
	return keys
}

// keyID returns the required member KeyId of an input.
func keyID(in any) string { return reflect.ValueOf(in).Elem().FieldByName("KeyId").Elem().String() }

// requestedKey returns a key if the caller may perform the current call's action on it.
func (s *server) requestedKey(ctx context.Context, rx store.Rx, name string, keys authz.Keys) (*kms.Key, error) {
	return s.key(ctx, rx, name, use{action: query.FromContext(ctx).Action, keys: keys})
}

// key is access.open for the current call, and names the key in the audit trail.
func (s *server) key(ctx context.Context, rx store.Rx, name string, u use) (*kms.Key, error) {
	if err := checkContext(ctx, u.context); err != nil {
		return nil, err
	}
	k, err := s.open(ctx, rx, service.Account(ctx), name, u)
	if err == nil {
		name = k.ARN
	}
	noteKey(ctx, u, name)
	return k, err
}

func noteKey(ctx context.Context, u use, name string) {
	member := "KeyId"
	if u.action == "ReEncryptFrom" {
		member = "SourceKeyId"
	}
	query.FromContext(ctx).Note(member, name)
}

// readKey makes an operation that authorizes the caller and reads a key.
func readKey[In, Out any](read func(context.Context, store.Rx, *kms.Key, In) (Out, error)) service.Action[*server] {
	return service.Read(func(s *server, ctx context.Context, rx store.Rx, in In) (out Out, err error) {
		k, err := s.requestedKey(ctx, rx, keyID(in), conditionKeys(in))
		if err != nil {
			return out, err
		}
		return read(ctx, rx, k, in)
	})
}

// changeKey makes an operation that authorizes the caller, changes a key and saves it.
func changeKey[In, Out any](change func(context.Context, store.Rx, *kms.Key, In) (Out, error)) service.Action[*server] {
	return service.Write(func(s *server, ctx context.Context, tx store.Tx, in In) (out Out, err error) {
		k, err := s.requestedKey(ctx, tx.Rx, keyID(in), conditionKeys(in))
		if err != nil {
			return out, err
		}
		if out, err = change(ctx, tx.Rx, k, in); err != nil {
			return out, err
		}
		return out, k.Save(ctx, tx)
	})
}
