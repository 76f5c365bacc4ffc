package messaging

import (
	"cmp"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"eucad/api/authz"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/cloud"
	"eucad/store/module/envelope"
)

// Encryption is how a resource protects new messages.
type Encryption struct {
	ARN, Account string
	KeyID        string        // of KMS, as the owner named it
	StoreKey     bool          // without a KeyID: use the key of the store
	Reuse        time.Duration // for how long a caller may use a data key without asking KMS again
}

// A Cipher encrypts the messages of one service.
type Cipher struct {
	service.Deps
	Service    string            // "sqs"
	ContextKey string            // names the resource in KMS's encryption context
	Codes      map[string]string // the service's error codes for KMS's; "" for a denial

	mu   sync.Mutex
	keys map[keyUse]*dataKey
}

// A keyUse has the settings for encrypting, or the header for decrypting.
type keyUse struct {
	caller   string
	settings Encryption
	header   string
}

type dataKey struct {
	cipher.AEAD
	header  []byte
	fetched time.Time
}

// PrepareKey creates the AWS managed key, if keyID names it. As on AWS, other keys are checked when they are used.
func (c *Cipher) PrepareKey(ctx context.Context, tx store.Tx, account, keyID string) (err error) {
	if strings.HasSuffix(keyID, "alias/aws/"+c.Service) {
		_, err = c.Keys.Managed(ctx, tx, account, c.Service)
	}
	return err
}

// Encrypt returns a message as it is stored.
func (c *Cipher) Encrypt(ctx context.Context, e Encryption, plain []byte) ([]byte, error) {
	if e.KeyID == "" && !e.StoreKey {
		return append(envelope.Header{}.Encode(), plain...), nil
	}
	k, err := c.key(ctx, keyUse{settings: e}, e.KeyID != "", e.Reuse, func() (key, header []byte, err error) {
		key = make([]byte, 32)
		rand.Read(key)
		header, err = c.wrap(ctx, e, key)
		return key, header, err
	})
	if err != nil {
		return nil, err
	}
	return k.Seal(slices.Clip(k.header), nil, plain, nil), nil
}

func (c *Cipher) wrap(ctx context.Context, e Encryption, key []byte) (header []byte, err error) {
	if e.KeyID == "" {
		return envelope.Header{Mode: envelope.UnderStoreKey, ARN: e.ARN, Wrapped: c.DB.Seal(key, e.ARN)}.Encode(), nil
	}
	ctx = authz.Via(ctx, c.Service)
	err = c.DB.Read(ctx, func(rx store.Rx) error {
		arn, ok, err := c.Keys.Find(ctx, rx, e.Account, e.KeyID)
		if !ok || err != nil {
			return cmp.Or(err, cloud.Faultf(c.Codes["NotFoundException"], "There is no symmetric KMS key %s.",
				cloud.Clip(e.KeyID)))
		}
		use := service.KeyUse{ARN: arn, Action: "GenerateDataKey", Context: map[string]string{c.ContextKey: e.ARN}}
		wrapped, err := c.Keys.Encrypt(ctx, rx, use, key)
		header = envelope.Header{Mode: envelope.UnderKMS, ARN: e.ARN, Wrapped: wrapped}.Encode()
		use.Action = "Decrypt" // AWS verifies each new data key
		return cmp.Or(err, c.Keys.Authorize(ctx, rx, use))
	})
	return header, err
}

// Decrypt reverses Encrypt.
func (c *Cipher) Decrypt(ctx context.Context, stored []byte, reuse time.Duration) ([]byte, error) {
	h, rest, err := envelope.Parse(stored)
	if err != nil || h.Mode == envelope.Unencrypted {
		return rest, err
	}
	use, kms := keyUse{header: string(stored[:len(stored)-len(rest)])}, h.Mode == envelope.UnderKMS
	k, err := c.key(ctx, use, kms, reuse, func() (key, _ []byte, err error) {
		if !kms {
			key, err = c.DB.Unseal(h.Wrapped, h.ARN)
			return key, nil, err
		}
		err = c.DB.Read(ctx, func(rx store.Rx) (err error) {
			key, err = c.Keys.Decrypt(authz.Via(ctx, c.Service), rx, h.Wrapped, map[string]string{c.ContextKey: h.ARN})
			return err
		})
		return key, nil, err
	})
	if err != nil {
		return nil, err
	}
	return k.Open(nil, nil, rest, nil)
}

// key returns a recent data key, or fetches one. KMS authorizes each caller separately.
func (c *Cipher) key(
	ctx context.Context, use keyUse, kms bool, reuse time.Duration, fetch func() (key, header []byte, err error),
) (*dataKey, error) {
	if caller := authz.From(ctx); kms {
		source, _ := caller.Request.Find("aws:SourceArn")
		use.caller = JSON([]any{caller.Name(), query.FromContext(ctx).AccessKeyID, source})
	}
	c.mu.Lock()
	k := c.keys[use]
	c.mu.Unlock()
	if k != nil && clock.Since(c.DB.Clock(), k.fetched) < reuse {
		return k, nil
	}
	key, header, err := fetch()
	if f, ok := errors.AsType[*cloud.Fault](err); ok && (c.Codes[f.Code] != "" || cloud.IsDenial(f.Code)) {
		return nil, &cloud.Fault{Code: cmp.Or(c.Codes[f.Code], c.Codes[""]), Msg: f.Msg, Detail: f.Detail}
	} else if err != nil {
		return nil, err
	}
	k = &dataKey{header: header, fetched: c.DB.Clock().Now()}
	block, err := aes.NewCipher(key)
	if err == nil {
		k.AEAD, err = cipher.NewGCMWithRandomNonce(block)
	}
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.keys == nil || len(c.keys) >= maxCached {
		c.keys = map[keyUse]*dataKey{}
	}
	c.keys[use] = k
	return k, nil
}
