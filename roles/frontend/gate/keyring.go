package gate

import (
	"cmp"
	"context"
	"sync"

	"eucad/api/sigv4"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/iam"
)

// A keyring finds secrets. What it found stays good until an access key or a user is written.
type keyring struct {
	db    *store.DB
	mu    sync.Mutex
	known map[string]knownKey
}

type knownKey struct {
	cred sigv4.Credential
	rev  [2]uint64
}

const keyringMax = 1 << 16 // keys that are remembered

func (k *keyring) find(ctx context.Context, id string) (sigv4.Credential, error) {
	rev := [...]uint64{k.db.RevOf(store.KindAccessKey), k.db.RevOf(iam.Entities.Kind)}
	k.mu.Lock()
	was, ok := k.known[id]
	k.mu.Unlock()
	if ok && was.rev == rev {
		return was.cred, nil
	}
	var cred sigv4.Credential
	err := k.db.Read(ctx, func(rx store.Rx) error {
		key, secret, ok, err := rx.AccessKey(ctx, id)
		if err != nil {
			return err
		}
		if !ok || key.Inactive {
			return sigv4.ErrNoKey
		}
		cred = sigv4.Credential{Secret: secret, AccountID: key.AccountID}
		if key.UserID == "" {
			return nil
		}
		user, ok, err := iam.Entities.Find(ctx, rx, key.UserID)
		if !ok {
			return cmp.Or(err, sigv4.ErrNoKey)
		}
		cred.Principal = &cloud.Principal{Type: cloud.IAMUser, Account: user.AccountID, ID: user.ID, ARN: user.ARN(),
			Name: user.Name}
		return nil
	})
	if err != nil {
		return cred, err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.known) >= keyringMax {
		clear(k.known)
	}
	k.known[id] = knownKey{cred, rev}
	return cred, nil
}
