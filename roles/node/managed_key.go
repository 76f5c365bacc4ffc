package node

import (
	"slices"
	"time"

	"eucad/hyper"
	"eucad/hyper/attach"
	"eucad/store/cloud"
)

const maxManagedKeys = 64 // unexpired keys of one instance

type managedKey struct {
	cloud.ManagedKey
	expires time.Time // by this host's monotonic clock
}

// PushKey adds an SSH key to an instance's metadata for a minute. Pushing a key again renews it. It fails with
// attach.ErrNotRunning or an attach.Refusal.
func (a *Agent) PushKey(id string, key cloud.ManagedKey) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	m, now := a.machines[id], a.clock.Now()
	if m == nil || m.known.State != hyper.Running {
		return attach.ErrNotRunning
	}
	m.sshKeys = slices.DeleteFunc(m.sshKeys, func(k managedKey) bool {
		return !now.Before(k.expires) || k.User == key.User && k.Fingerprint == key.Fingerprint
	})
	if len(m.sshKeys) >= maxManagedKeys {
		return attach.Refusal("the instance has received too many keys in the last minute")
	}
	m.sshKeys = append(m.sshKeys, managedKey{key, now.Add(cloud.ManagedKeyLifetime)})
	return nil
}

func (m *machine) activeKeys(now time.Time) (keys []cloud.ManagedKey) {
	for _, k := range m.sshKeys {
		if now.Before(k.expires) {
			keys = append(keys, k.ManagedKey)
		}
	}
	return keys
}
