package oidc

import (
	"context"
	"strings"
	"sync"
	"time"

	"github.com/go-jose/go-jose/v4"

	"eucad/net/outbound"
)

const (
	keysLifetime = 10 * time.Minute // a key that the provider withdraws is accepted for at most this long
	fetchPause   = 10 * time.Second // after a failure or an unknown key ID, which anyone can cause
	maxProviders = 256              // in the cache; a full one starts again empty
)

// A Verifier caches the keys of providers. It is safe for concurrent use.
type Verifier struct {
	Guard outbound.Guard

	mu   sync.Mutex
	sets map[source]*keySet
}

// A source includes the thumbprints, so that what one account trusts never counts for another.
type source struct{ issuer, thumbprints string }

type keySet struct {
	mu      sync.Mutex // held during a fetch
	keys    []jose.JSONWebKey
	expires time.Time
	err     error     // of the last fetch
	paused  time.Time // until then, nothing is fetched
}

// keys returns the issuer's keys with that ID, or all of them if id is "".
func (v *Verifier) keys(
	ctx context.Context, issuer string, thumbprints []string, id string,
) ([]jose.JSONWebKey, error) {
	s := v.set(source{issuer, strings.Join(thumbprints, " ")})
	s.mu.Lock()
	defer s.mu.Unlock()
	fresh := time.Now().Before(s.expires)
	if (!fresh || len(s.find(id)) == 0) && !time.Now().Before(s.paused) {
		var keys []jose.JSONWebKey
		if keys, s.err = v.fetchKeys(ctx, issuer, thumbprints); s.err == nil {
			s.keys, s.expires = keys, time.Now().Add(keysLifetime)
		}
		if s.err != nil || len(s.find(id)) == 0 {
			s.paused = time.Now().Add(fetchPause)
		}
	}
	if !time.Now().Before(s.expires) {
		return nil, s.err
	}
	return s.find(id), nil
}

func (v *Verifier) set(of source) *keySet {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.sets[of] == nil {
		if v.sets == nil || len(v.sets) >= maxProviders {
			v.sets = map[source]*keySet{}
		}
		v.sets[of] = new(keySet)
	}
	return v.sets[of]
}

func (s *keySet) find(id string) (keys []jose.JSONWebKey) {
	for _, key := range s.keys {
		if id == "" || key.KeyID == id {
			keys = append(keys, key)
		}
	}
	return keys
}
