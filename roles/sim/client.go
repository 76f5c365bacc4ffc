package sim

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/http"

	"eucad/api/sigv4/sigv4test"
	"eucad/store"
)

// A Key is an access key and its secret.
type Key struct{ ID, Secret string }

// Key returns the first access key of an account.
func (c *Cloud) Key(ctx context.Context, account string) (k Key, err error) {
	c.mu.Lock()
	k, ok := c.keys[account]
	c.mu.Unlock()
	if ok {
		return k, nil
	}
	err = c.Read(ctx, func(ctx context.Context, rx store.Rx) error {
		keys, err := rx.AccessKeysOf(ctx, account, "")
		if err != nil {
			return err
		}
		if len(keys) == 0 {
			return fmt.Errorf("account %s has no access key", account)
		}
		k.ID = keys[0].ID
		_, k.Secret, _, err = rx.AccessKey(ctx, k.ID)
		return err
	})
	if err != nil {
		return Key{}, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.keys[account] = k
	return k, nil
}

// requestURL is the address in requests that are passed to API directly. Nothing dials it.
const requestURL = "http://localhost"

// Request returns a Query API request with the given form, signed by account.
func (c *Cloud) Request(ctx context.Context, account, form string) (*http.Request, error) {
	k, err := c.Key(ctx, account)
	if err != nil {
		return nil, err
	}
	return sigv4test.Post(requestURL+"/", form, k.ID, k.Secret)
}

// RESTRequest returns a request to a service such as "s3" or "ebs", signed by account.
// The query of path must be sorted. Headers are pairs of name and value.
func (c *Cloud) RESTRequest(
	ctx context.Context, account, service, method, path string, body []byte, headers ...string,
) (*http.Request, error) {
	k, err := c.Key(ctx, account)
	if err != nil {
		return nil, err
	}
	r, err := http.NewRequestWithContext(ctx, method, requestURL+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	for n := 0; n < len(headers); n += 2 {
		r.Header.Set(headers[n], headers[n+1])
	}
	sum := sha256.Sum256(body)
	sigv4test.SignFor(service, r, hex.EncodeToString(sum[:]), k.ID, k.Secret)
	return r, nil
}
