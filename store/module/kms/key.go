package kms

import (
	"context"
	"crypto/rand"
	"fmt"
	"regexp"
	"time"

	"eucad/store"
	"eucad/store/cloud"
)

// A State says whether a key can be used.
type State string

// The states of a key.
const (
	Enabled         State = "Enabled"
	Disabled        State = "Disabled"
	PendingDeletion State = "PendingDeletion"
)

const day = 24 * time.Hour

// A Key is a KMS key with all its rotations.
type Key struct {
	ID, ARN, AccountID string
	Service            string `json:",omitempty"` // of an AWS managed key: "ebs"
	Spec, Usage        string `json:",omitempty"` // empty for DefaultKind
	Description        string `json:",omitempty"`
	State              State
	Created            time.Time
	Tags               map[string]string `json:",omitempty"`

	Policy   string            `json:",omitempty"` // an AWS managed key stores none
	Bindings map[string]string `json:",omitempty"` // see policy.Policy

	Materials    []Material // oldest first; the last one encrypts
	RotationDays int        `json:",omitempty"` // 0 without automatic rotation
	NextRotation time.Time  `json:",omitzero"`
	Deletion     time.Time  `json:",omitzero"` // while it is pending
}

// KindKey is the table of keys.
const KindKey store.Kind = "kms_key"

var keys = store.NewTable(
	store.Noun{Kind: KindKey, NotForHosts: notForHosts, Tombstones: true,
		Uses: []store.Use{{Kind: "'" + quotaKeys + "'", N: "(1 - row.managed)"}}},
	func(k *Key) (id, account string) { return k.ID, k.AccountID },
	store.Column[Key]{Name: "managed", Value: func(k *Key) any { return k.Managed() }},
	store.Column[Key]{Name: "due", Value: func(k *Key) any { return k.due() }},
)

var (
	keysAfter = keys.Where("account_id = ?1 AND id > ?2") + " LIMIT ?3"
	keyIDForm = regexp.MustCompile(`^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$`)
)

// IsKeyID reports whether s has the form of a key ID.
func IsKeyID(s string) bool { return keyIDForm.MatchString(s) }

func formatKeyID(b []byte) string {
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:16])
}

// NewKey returns an enabled key of DefaultKind with new material. Create stores it.
func NewKey(rx store.Rx, region, account string) Key {
	var b [16]byte
	rand.Read(b[:])
	b[6], b[8] = b[6]&0x0f|0x40, b[8]&0x3f|0x80 // a UUID of version 4
	id := formatKeyID(b[:])
	k := Key{ID: id, ARN: ARN(region, account, "key/"+id), AccountID: account, State: Enabled, Created: rx.Now()}
	k.addMaterial(rx, false)
	return k
}

// FindKey returns a key of any account by its ID, and whether it exists.
func FindKey(ctx context.Context, r store.Reader, id string) (Key, bool, error) {
	return keys.Find(ctx, r, id)
}

// ListKeys returns up to limit keys of an account whose IDs sort after the given one.
func ListKeys(ctx context.Context, r store.Reader, account, after string, limit int) ([]Key, error) {
	return keys.Query(ctx, r, keysAfter, account, after, limit)
}

// Managed reports whether k is an AWS managed key.
func (k *Key) Managed() bool { return k.Service != "" }

// Create stores a new customer managed key.
func (k *Key) Create(ctx context.Context, tx store.Tx) error {
	if err := tx.Allow(ctx, k.AccountID, quotaKeys, 1); err != nil {
		return err
	}
	return keys.Add(ctx, tx, *k)
}

// Save stores the changes to a key.
func (k *Key) Save(ctx context.Context, tx store.Tx) error { return keys.Put(ctx, tx, *k) }

// ManagedKey returns the key alias/aws/SERVICE of an account, and creates it on first use.
func ManagedKey(ctx context.Context, tx store.Tx, region, account, service string) (Key, error) {
	name := ManagedPrefix + service
	if k, ok, err := FindByAlias(ctx, tx, account, name); ok || err != nil {
		return k, err
	}
	k := NewKey(tx.Rx, region, account)
	k.Service, k.Description = service, "Default key that protects my "+service+" data when no other key is defined"
	k.SetRotation(DefaultRotationDays, tx.Now())
	if err := keys.Add(ctx, tx, k); err != nil {
		return k, err
	}
	return k, aliases.Put(ctx, tx, Alias{AccountID: account, Name: name, KeyID: k.ID, Created: k.Created,
		Updated: k.Created})
}

// CheckNotPending returns a Fault if k is pending deletion.
func (k *Key) CheckNotPending() error {
	if k.State == PendingDeletion {
		return cloud.Faultf(cloud.KeyInvalidState, "%s is pending deletion.", k.ARN)
	}
	return nil
}

// CheckEnabled returns a Fault unless k is enabled.
func (k *Key) CheckEnabled() error {
	if k.State == Disabled {
		return cloud.Faultf(cloud.KeyDisabled, "%s is disabled.", k.ARN)
	}
	return k.CheckNotPending()
}

// NotFound returns the Fault for a key or an alias that does not exist.
func NotFound(name string) error {
	return cloud.Faultf(cloud.KeyNotFound, "Key '%.2048s' does not exist", name)
}

// Unavailable reports whether err says that a key is disabled, pending deletion or deleted.
// That is its owner's decision. Any other error of Decrypt means damage or the wrong context.
func Unavailable(err error) bool {
	code := cloud.FaultCode(err)
	return code == cloud.KeyDisabled || code == cloud.KeyInvalidState || code == cloud.KeyNotFound
}

// CustomerKey returns a customer managed key of an account, or a Fault.
func CustomerKey(ctx context.Context, r store.Reader, account, id string) (Key, error) {
	k, ok, err := keys.Find(ctx, r, id)
	if err == nil && (!ok || k.AccountID != account || k.Managed()) {
		err = cloud.Faultf(cloud.KeyNotFound, "The account %s has no customer managed key with the ID '%s'.",
			account, cloud.Clip(id))
	}
	return k, err
}

// RetainedKeys returns the ARNs of an account's customer managed keys that are not pending deletion, by ID.
func RetainedKeys(ctx context.Context, r store.Reader, account string) (map[string]string, error) {
	all, err := ListKeys(ctx, r, account, "", NoLimit)
	arns := map[string]string{}
	for _, k := range all {
		if !k.Managed() && k.State != PendingDeletion {
			arns[k.ID] = k.ARN
		}
	}
	return arns, err
}
