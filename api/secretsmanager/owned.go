package secretsmanager

import (
	"cmp"
	"context"
	"path"
	"slices"

	"eucad/api/protocol"
	"eucad/api/query"
	"eucad/api/secretsmanager/wire"
	"eucad/api/service"
	"eucad/api/service/tags"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/kms"
	sm "eucad/store/module/secretsmanager"
)

const ownedRotationDays = 7

// Owned keeps the secrets of another service's resources. It works in that service's transactions, so a secret and its
// resource never disagree after a crash.
type Owned struct {
	service.Deps
	Service string // "rds"

	// Renew gives a resource new credentials, and returns them as the secret's value.
	Renew func(ctx context.Context, tx store.Tx, id string) ([]byte, error)
}

// Create adds a resource's secret, if the caller may. It returns the ARNs of the secret and of its key.
func (o Owned) Create(
	ctx context.Context, tx store.Tx, id, name, description, key string, systemTags map[string]string, plain []byte,
) (arn, keyARN string, err error) {
	s := &server{Deps: o.Deps}
	secret := s.newSecret(service.Account(ctx), name, description)
	secret.Owner, secret.Tags = sm.Owner{Service: o.Service, ID: id}, systemTags
	secret.Tags["aws:secretsmanager:owningService"] = o.Service
	secret.Rotation = sm.Rotation{Enabled: true, Rules: sm.Rules{Days: ownedRotationDays}}
	in := &wire.CreateSecretInput{Name: &name, KmsKeyId: service.Optional(key), Tags: tags.To[wire.Tag](secret.Tags)}
	if err := s.authorizeCreate(ctx, tx.Rx, secret, in); err != nil {
		return "", "", err
	}
	if err := s.setKey(ctx, tx, secret, key); err != nil {
		return "", "", err
	}
	if keyARN, _, err = s.keyOf(ctx, tx, secret); err != nil {
		return "", "", err
	}
	if key != "" { // an alias may later name a key that nobody has authorized
		secret.KeyID = keyARN
	}
	if err := s.addVersion(ctx, tx, secret, value{id: new(protocol.NewID()), plain: plain}, nil); err != nil {
		return "", "", err
	}
	return secret.ARN, keyARN, secret.Add(ctx, tx)
}

// Rotate stores a secret's next value, if the caller may rotate it.
func (o Owned) Rotate(ctx context.Context, tx store.Tx, arn string, plain []byte) error {
	s := &server{Deps: o.Deps}
	secret, err := s.open(ctx, tx.Rx, "RotateSecret", arn)
	if err != nil {
		return err
	}
	return s.renew(ctx, tx, secret, protocol.NewID(), func() ([]byte, error) { return plain, nil })
}

// Delete destroys a secret, if it exists.
func (o Owned) Delete(ctx context.Context, tx store.Tx, arn string) error {
	secret, ok, err := sm.Find(ctx, tx, arn)
	if !ok {
		return err
	}
	return secret.Delete(ctx, tx)
}

// checkNotOwned refuses the actions that would make a secret differ from its resource.
func checkNotOwned(secret *sm.Secret, action string) error {
	if secret.Owner.Service == "" ||
		!slices.Contains([]string{"DeleteSecret", "PutSecretValue", "UpdateSecret", "UpdateSecretVersionStage"}, action) {
		return nil
	}
	return cloud.Faultf(invalidRequest, "Operation is not allowed on secret owned by %s. Change it through that service.",
		secret.Owner.Service)
}

// renew stores an owned secret with a new version. It needs only an enabled key, like the grant that AWS's services
// get when the secret is created. It does not call next unless it can store the result.
func (s *server) renew(
	ctx context.Context, tx store.Tx, secret *sm.Secret, id string, next func() ([]byte, error),
) error {
	arn, managed, err := s.keyOf(query.WithAccount(ctx, "secretsmanager", secret.AccountID), tx, secret)
	if err != nil {
		return err
	}
	key, _, err := kms.FindKey(ctx, tx, path.Base(arn))
	if err := cmp.Or(err, keyFault(cannotEncrypt, key.CheckEnabled())); err != nil {
		return err
	}
	plain, err := next()
	if err != nil {
		return err
	}
	ciphertext, err := key.Encrypt(tx.Rx, plain, secret.EncryptionContext(id))
	if err != nil {
		return keyFault(cannotEncrypt, err)
	}
	v := &sm.Version{ID: id}
	if !managed {
		v.KeyARN = arn
	}
	secret.Rotation.Last = tx.Now()
	return cmp.Or(secret.PutCiphertext(ctx, tx, v, ciphertext), secret.AddVersion(ctx, tx, v, nil), secret.Save(ctx, tx))
}

func (s *server) rotateOwned(ctx context.Context, tx store.Tx, secret *sm.Secret, id string) error {
	return s.renew(ctx, tx, secret, id, func() ([]byte, error) { return s.owned.Renew(ctx, tx, secret.Owner.ID) })
}

// rotateIfDue is sm.RotateIfDue for all secrets. An owned one skips the windows in which its key is unusable.
func (s *server) rotateIfDue(ctx context.Context, tx store.Tx, arn string) error {
	secret, _, err := sm.Find(ctx, tx, arn)
	r := &secret.Rotation
	switch {
	case err != nil:
		return err
	case secret.Owner.Service == "":
		return sm.RotateIfDue(ctx, tx, arn)
	case r.Next.IsZero() || r.Next.After(tx.Now()):
		return nil
	}
	r.Next = r.Rules.Next(tx.Now())
	if err := s.rotateOwned(ctx, tx, secret, protocol.NewID()); cloud.FaultCode(err) != encryptionFailure {
		return err
	}
	return secret.Save(ctx, tx)
}
