package logs

import (
	"context"
	"crypto/rand"
	"errors"
	"strings"

	"eucad/api/authz"
	"eucad/api/logs/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/logs"
)

// asService returns the context in which KMS sees the regional service principal, as on AWS.
func (s *server) asService(ctx context.Context, g *logs.Group) context.Context {
	return s.AsService(ctx,
		service.Source{Service: "logs." + s.Site.Region + ".amazonaws.com", Account: g.AccountID, ARN: g.ARN})
}

func keyFault(g *logs.Group, err error) error {
	if f, ok := errors.AsType[*cloud.Fault](err); ok && f.Code != cloud.Unavailable {
		return cloud.Faultf(cloud.AccessDeniedJSON,
			"The specified KMS key does not exist or is not allowed to be used with Arn '%s': %s", g.ARN, f.Msg)
	}
	return err
}

// logOf returns a group's events. Each request decrypts its data keys again, so disabling a KMS key acts at once.
func (s *server) logOf(g *logs.Group) *logs.Log {
	unwrap := func(ctx context.Context, k *logs.DataKey) (secret []byte, err error) {
		err = s.DB.Read(ctx, func(rx store.Rx) error {
			secret, err = s.Keys.Decrypt(s.asService(ctx, g), rx, k.Wrapped, g.EncryptionContext())
			return keyFault(g, err)
		})
		return secret, err
	}
	return &logs.Log{Group: g, DB: s.telemetry, Unwrap: unwrap, DeriveKey: s.DB.DeriveKey}
}

// setKey makes a KMS key the one for a group's new events.
func (s *server) setKey(ctx context.Context, rx store.Rx, g *logs.Group, name string) error {
	if !strings.HasPrefix(name, "arn:") {
		return invalid("Specified KMS Key Id could not be found. Give the key's ARN.")
	}
	err := s.Keys.Authorize(authz.Via(ctx, "logs"), rx, service.KeyUse{ARN: name, Action: "DescribeKey"})
	if err != nil {
		return keyFault(g, err)
	}
	if g.KeyARN, _, err = s.Keys.Find(ctx, rx, g.AccountID, name); err != nil {
		return err
	}
	ctx, secret := s.asService(ctx, g), make([]byte, logs.KeySize)
	rand.Read(secret)
	use := service.KeyUse{ARN: g.KeyARN, Action: "GenerateDataKey", Context: g.EncryptionContext()}
	wrapped, err := s.Keys.Encrypt(ctx, rx, use, secret)
	if err == nil { // or the first event would reveal that the policy lacks this
		_, err = s.Keys.Decrypt(ctx, rx, wrapped, use.Context)
	}
	if err == nil && g.CurrentKey().ID == "" {
		g.Keys = append(g.Keys, logs.DataKey{ID: rand.Text()[:12], KeyARN: g.KeyARN, Wrapped: wrapped})
	}
	return keyFault(g, err)
}

func (s *server) associateKMSKey(
	ctx context.Context, tx store.Tx, in *wire.AssociateKmsKeyInput,
) (*wire.AssociateKmsKeyOutput, error) {
	g, err := s.open(ctx, tx.Rx, query.Val(in.LogGroupName), "")
	if err != nil {
		return nil, err
	}
	if err := s.setKey(ctx, tx.Rx, g, *in.KmsKeyId); err != nil {
		return nil, err
	}
	return nil, grow(ctx, tx, g)
}

func (s *server) disassociateKMSKey(
	ctx context.Context, tx store.Tx, in *wire.DisassociateKmsKeyInput,
) (*wire.DisassociateKmsKeyOutput, error) {
	return nil, s.change(ctx, tx, query.Val(in.LogGroupName), func(g *logs.Group) { g.KeyARN = "" })
}
