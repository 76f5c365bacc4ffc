package ssm

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"

	"eucad/api/authz"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ssm"
)

const defaultKey = "alias/aws/ssm"

// encrypt replaces the plain text of v with its ciphertext. It needs the same permission on the key as on AWS,
// which uses a data key for the advanced tier.
func (s *server) encrypt(ctx context.Context, tx store.Tx, p *ssm.Parameter, v *ssm.Version) (err error) {
	v.EncryptedFor = ssm.ARN(s.Site.Region, p.AccountID, p.Name)
	use := service.KeyUse{ARN: v.KeyID, Action: "Encrypt", Context: v.EncryptionContext()}
	if v.Advanced {
		use.Action = "GenerateDataKey"
	}
	if v.KeyID == defaultKey || v.KeyID == "arn:aws:kms:"+s.Site.Region+":"+p.AccountID+":"+defaultKey {
		if use.ARN, err = s.Keys.Managed(ctx, tx, p.AccountID, "ssm"); err != nil {
			return err
		}
	}
	ciphertext, err := s.Keys.Encrypt(authz.Via(ctx, "ssm"), tx.Rx, use, []byte(v.Value))
	v.Value = base64.StdEncoding.EncodeToString(ciphertext)
	return keyFault(err)
}

// decrypt returns the plain text of a SecureString.
func (s *server) decrypt(ctx context.Context, rx store.Rx, p *ssm.Parameter, v ssm.Version) (string, error) {
	if v.EncryptedFor == "" {
		return p.Unseal(rx, v)
	}
	ciphertext, err := base64.StdEncoding.DecodeString(v.Value)
	if err != nil {
		return "", fmt.Errorf("decode version %d of %s: %w", v.Number, v.EncryptedFor, err)
	}
	plain, err := s.Keys.Decrypt(authz.Via(ctx, "ssm"), rx, ciphertext, v.EncryptionContext())
	return string(plain), keyFault(err)
}

// keyFault gives a Fault of KMS the code that Parameter Store has for it.
func keyFault(err error) error {
	if f, ok := errors.AsType[*cloud.Fault](err); ok && !isKeyFault(err) {
		return cloud.Faultf("InvalidKeyId", "%s (KMS: %s)", f.Msg, f.Code)
	}
	return err
}

// isKeyFault reports whether err says that the caller cannot use a key.
func isKeyFault(err error) bool {
	code := cloud.FaultCode(err)
	return code == "InvalidKeyId" || code == "AccessDeniedException"
}
