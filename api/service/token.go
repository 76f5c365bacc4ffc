package service

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"reflect"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
)

// A token is the name that a caller gave a request, so that it is done once: a client token or an idempotency key.
type token struct{ account, action, token, hash string }

func tokenOf(ctx context.Context) token {
	c := callOf(ctx)
	t := token{account: c.Account, action: c.Action, token: cmp.Or(c.key, c.clientToken)}
	if t.token == "" {
		return t
	}
	t.hash = c.hash()
	if c.key != "" { // no client's token can equal it
		t.action += "@" + c.origin
	}
	if c.key != "" || c.Service != "ec2" && c.Service != "ebs" { // theirs are a released format
		t.action = c.Service + ":" + t.action
	}
	return t
}

// ClientToken returns the client token of the current call, or "".
func ClientToken(ctx context.Context) string { return callOf(ctx).clientToken }

// hash identifies a request and its user or role, so that nobody can replay another's token. Stored tokens have it.
func (c *call) hash() string {
	b := append(make([]byte, 0, 1024), c.Action...)
	switch p := c.Principal; {
	case p != nil && p.Type == cloud.FederatedUser:
		b = append(b, " "+p.ID+":"+p.Session.Name...)
	case p != nil && p.ID != "": // a role's sessions share tokens, because an SDK may renew one between two tries
		b = append(b, " "+p.ID...)
	}
	if c.exchange.Form != nil {
		return hexSum(c.exchange.Form.AppendCanonical(b))
	}
	if c.Principal == nil {
		return hexSum(c.exchange.Body)
	}
	return hexSum(append(slices.Clip(c.exchange.Body), hexSum(b)...))
}

func hexSum(b []byte) string {
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:])
}

// A Zonal is a prepared request whose client token counts only within the zone that it names.
type Zonal interface {
	// OtherZone returns that zone, or "" if it names none or the same as the token's first use.
	OtherZone(ctx context.Context, rx store.Rx, firstKept string) (string, error)
}

// find looks the token up. If it was first used in another zone, t becomes the token of the request's zone.
func (t *token) find(ctx context.Context, tx store.Tx, request any) (stored string, found bool, err error) {
	if t.token == "" {
		return "", false, nil
	}
	stored, found, err = tx.Idempotent(ctx, t.account, t.action, t.token, t.hash)
	zonal, ok := request.(Zonal)
	if !ok || cloud.FaultCode(err) != store.TokenMismatch {
		return stored, found, err
	}
	zone, zoneErr := zonal.OtherZone(ctx, tx.Rx, stored)
	if zone == "" || zoneErr != nil {
		return "", false, cmp.Or(zoneErr, err)
	}
	t.action += "@" + zone
	return tx.Idempotent(ctx, t.account, t.action, t.token, t.hash)
}

func (t token) keep(ctx context.Context, tx store.Tx, stored string) error {
	return tx.KeepToken(ctx, t.account, t.action, t.token, t.hash, stored)
}

// A ReplayChecker is a Server that can refuse to repeat the output that a client token holds.
type ReplayChecker interface {
	CheckReplay(ctx context.Context, rx store.Rx, out any) error
}

func storeOutput(out any) (string, error) {
	b, err := json.Marshal(out)
	return string(b), err
}

// loadOutput sets the pointer that out points to.
func loadOutput(ctx context.Context, rx store.Rx, s Server, stored string, out any) error {
	err := json.Unmarshal([]byte(stored), out)
	if c, ok := s.(ReplayChecker); ok && err == nil {
		return c.CheckReplay(ctx, rx, reflect.ValueOf(out).Elem().Interface())
	}
	return err
}
