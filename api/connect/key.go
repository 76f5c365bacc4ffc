package connect

import (
	"sync"
	"time"

	"golang.org/x/crypto/ssh"

	"eucad/store/cloud"
)

const (
	keyLifetime = time.Minute // as on AWS; by the host's clock, also when a simulated cloud runs faster
	maxKeys     = 256         // unexpired keys of one account
)

// keys holds the grants of the keys that were pushed in the last minute. The zero value is empty.
type keys struct {
	mu     sync.Mutex
	pushed map[keyID]pushedKey
	counts map[string]int // by account
	swept  time.Time
}

type keyID struct{ instance, fingerprint string }

type pushedKey struct {
	grant   *Grant
	expires time.Time
}

// add keeps g under key. Pushing a key again renews it.
func (k *keys) add(g *Grant, key ssh.PublicKey, now time.Time) error {
	id, account := keyID{g.instance, ssh.FingerprintSHA256(key)}, g.call.AccountID
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.pushed == nil {
		k.pushed, k.counts = map[keyID]pushedKey{}, map[string]int{}
	}
	if now.Sub(k.swept) >= time.Second {
		k.swept = now
		for id, p := range k.pushed {
			if !now.Before(p.expires) {
				k.remove(id)
			}
		}
	}
	k.remove(id)
	if k.counts[account] >= maxKeys {
		return cloud.Faultf(Throttled, "The account has pushed %d keys in the last minute. Try again later.", maxKeys)
	}
	k.pushed[id] = pushedKey{g, now.Add(keyLifetime)}
	k.counts[account]++
	return nil
}

// find returns the grant of a key for an instance, or nil. With consume, the key cannot be found again.
func (k *keys) find(instance string, key ssh.PublicKey, consume bool, now time.Time) *Grant {
	id := keyID{instance, ssh.FingerprintSHA256(key)}
	k.mu.Lock()
	defer k.mu.Unlock()
	p := k.pushed[id]
	if consume {
		k.remove(id)
	}
	if !now.Before(p.expires) {
		return nil
	}
	return p.grant
}

// remove forgets a key, if it is there. k.mu is held.
func (k *keys) remove(id keyID) {
	p, ok := k.pushed[id]
	if !ok {
		return
	}
	delete(k.pushed, id)
	account := p.grant.call.AccountID
	if k.counts[account]--; k.counts[account] == 0 {
		delete(k.counts, account)
	}
}

// Redeem removes a key that was pushed for an instance, and returns its Grant, or nil if there is none. It asks
// for no proof, so the caller must have generated and pushed the key itself.
func (s *Server) Redeem(instance string, key ssh.PublicKey) *Grant {
	return s.keys.find(instance, key, true, time.Now())
}
