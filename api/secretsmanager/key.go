package secretsmanager

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"eucad/api/authz"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	sm "eucad/store/module/secretsmanager"
)

const (
	defaultKey        = "alias/aws/secretsmanager"
	encryptionFailure = "EncryptionFailure"
)

// keyConditions returns the condition keys for the KMS key that a request names.
func (s *server) keyConditions(ctx context.Context, rx store.Rx, key *string) (authz.Keys, error) {
	if query.Val(key) == "" {
		return nil, nil
	}
	arn, _, err := s.Keys.Find(ctx, rx, service.Account(ctx), *key)
	return append(condition("KmsKeyId", key), condition("KmsKeyArn", service.Optional(arn))...), err
}

// keyOf returns the ARN of the key for a secret's new versions, and whether that is the AWS managed key.
func (s *server) keyOf(ctx context.Context, tx store.Tx, secret *sm.Secret) (arn string, managed bool, err error) {
	switch secret.KeyID {
	case "", defaultKey, "arn:aws:kms:" + s.Site.Region + ":" + secret.AccountID + ":" + defaultKey:
		arn, err = s.Keys.Managed(ctx, tx, secret.AccountID, "secretsmanager")
		return arn, true, cmp.Or(err, checkDefaultKey(ctx, secret))
	}
	arn, ok, err := s.Keys.Find(ctx, tx.Rx, secret.AccountID, secret.KeyID)
	if err == nil && !ok {
		err = cloud.Faultf(encryptionFailure, "There is no symmetric KMS key %s.", cloud.Clip(secret.KeyID))
	}
	return arn, false, err
}

func checkDefaultKey(ctx context.Context, secret *sm.Secret) error {
	if secret.AccountID == service.Account(ctx) {
		return nil
	}
	return cloud.Faultf(invalidRequest, "You can't access a secret from a different AWS account if you encrypt the "+
		"secret with the default KMS service key.")
}

// setKey changes the key of a secret, if the caller can use the new one.
func (s *server) setKey(ctx context.Context, tx store.Tx, secret *sm.Secret, key string) error {
	if secret.AccountID != service.Account(ctx) && !strings.HasPrefix(key, "arn:") {
		return cloud.Faultf(invalidParameter, "For another account's secret, KmsKeyId must be an ARN.")
	}
	secret.KeyID = key
	arn, _, err := s.keyOf(ctx, tx, secret)
	if err != nil {
		return err
	}
	for _, action := range []string{"GenerateDataKey", "Decrypt"} {
		use := service.KeyUse{ARN: arn, Action: action, Context: secret.EncryptionContext("RequestToValidateKeyAccess")}
		if err := s.Keys.Authorize(via(ctx), tx.Rx, use); err != nil {
			return keyFault(cannotEncrypt, err)
		}
	}
	return s.reencrypt(ctx, tx, secret)
}

// reencrypt moves the versions with AWS's labels to the secret's key. As on AWS, those that KMS refuses keep theirs.
func (s *server) reencrypt(ctx context.Context, tx store.Tx, secret *sm.Secret) error {
	for _, stage := range []string{sm.Current, sm.Pending, sm.Previous} {
		v := secret.Version(secret.Stages[stage])
		if v == nil {
			continue
		}
		plain, err := s.decrypt(ctx, tx.Rx, secret, v)
		if err == nil {
			err = s.encrypt(ctx, tx, secret, v, "Encrypt", plain)
		}
		if err != nil && cloud.FaultCode(err) == "" {
			return err
		}
	}
	return nil
}

// encrypt stores the value of v. action is the permission that AWS would need on the key.
func (s *server) encrypt(
	ctx context.Context, tx store.Tx, secret *sm.Secret, v *sm.Version, action string, plain []byte,
) error {
	arn, managed, err := s.keyOf(ctx, tx, secret)
	if err != nil {
		return err
	}
	use := service.KeyUse{ARN: arn, Action: action, Context: secret.EncryptionContext(v.ID)}
	ciphertext, err := s.Keys.Encrypt(via(ctx), tx.Rx, use, plain)
	if err != nil {
		return keyFault(cannotEncrypt, err)
	}
	if v.KeyARN = arn; managed {
		v.KeyARN = ""
	}
	return secret.PutCiphertext(ctx, tx, v, ciphertext)
}

func (s *server) decrypt(ctx context.Context, rx store.Rx, secret *sm.Secret, v *sm.Version) ([]byte, error) {
	ciphertext, err := secret.Ciphertext(ctx, rx, v)
	if err == nil && v.KeyARN == "" {
		err = checkDefaultKey(ctx, secret)
	}
	if err != nil {
		return nil, err
	}
	plain, err := s.Keys.Decrypt(via(ctx), rx, ciphertext, secret.EncryptionContext(v.ID))
	return plain, keyFault(cannotDecrypt, err)
}

func via(ctx context.Context) context.Context { return authz.Via(ctx, "secretsmanager") }

var (
	cannotEncrypt = cloud.Fault{Code: encryptionFailure, Msg: "Secrets Manager can't encrypt the secret value"}
	cannotDecrypt = cloud.Fault{Code: "DecryptionFailure", Msg: "Secrets Manager can't decrypt the secret value"}
)

// keyFault gives a Fault of KMS the code that Secrets Manager has for it.
func keyFault(as cloud.Fault, err error) error {
	switch f, ok := errors.AsType[*cloud.Fault](err); {
	case !ok:
		return err
	case f.Code == cloud.AccessDeniedJSON:
		return &cloud.Fault{Code: cloud.AccessDeniedJSON, Msg: "Access to KMS is not allowed. " + f.Msg, Detail: f.Detail}
	default:
		as.Msg += fmt.Sprintf(": %s (KMS: %s)", f.Msg, f.Code)
		return &as
	}
}
