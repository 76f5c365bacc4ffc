package s3

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"eucad/api/authz"
	"eucad/api/query"
	"eucad/api/sigv4"
	"eucad/store/cloud"
	"eucad/store/object"
	"eucad/store/sql/postgres"
	"eucad/store/sql/postgres/pgtest"
)

// A site is an endpoint with two accounts, whose keys have the secret "secret". The
// other one may have next to nothing.
type site struct {
	*Server
	t   testing.TB
	url string
	dir string // of the store
}

const (
	myAccount    = "111111111111"
	otherAccount = "222222222222"
)

// A masterKey stands in for the key of the cloud's store.
type masterKey struct{ aead cipher.AEAD }

func newMasterKey(t testing.TB) masterKey {
	block, err := aes.NewCipher([]byte(rand.Text())[:16])
	if err != nil {
		t.Fatal(err)
	}
	aead, err := cipher.NewGCMWithRandomNonce(block)
	if err != nil {
		t.Fatal(err)
	}
	return masterKey{aead}
}

func (k masterKey) Seal(secret []byte, label string) []byte {
	return k.aead.Seal(nil, nil, secret, []byte(label))
}

func (k masterKey) Unseal(sealed []byte, label string) ([]byte, error) {
	return k.aead.Open(nil, nil, sealed, []byte(label))
}

func identifyRoot(_ context.Context, who sigv4.Identity) (*authz.Identity, error) {
	a := who.AccountID
	return &authz.Identity{Account: a, Keys: keysOf("aws:PrincipalAccount", a, "aws:userid", a,
		"aws:PrincipalArn", cloud.RootARN(a), "aws:PrincipalType", "Account")}, nil
}

// testDatabase returns an empty database if the suite runs on PostgreSQL, and otherwise nil.
func testDatabase(t testing.TB) *postgres.Database {
	if !pgtest.Selected() {
		return nil
	}
	return pgtest.Database(t)
}

// nextTerm takes the lead of a testDatabase.
func nextTerm(t testing.TB, db *postgres.Database) *postgres.Term {
	if db == nil {
		return nil
	}
	return pgtest.Term(t, db)
}

func newSite(t testing.TB, changes ...func(*Server)) *site {
	t.Helper()
	dir := t.TempDir()
	all, err := object.Open(dir, object.Options{Sealer: newMasterKey(t), Term: nextTerm(t, testDatabase(t))})
	if err != nil {
		t.Fatal(err)
	}
	v := &sigv4.Verifier{Key: func(_ context.Context, id string) (sigv4.Credential, error) {
		account := map[string]string{"AKIAME": myAccount, "AKIAOTHER": otherAccount}[id]
		if account == "" {
			return sigv4.Credential{}, sigv4.ErrNoKey
		}
		return sigv4.Credential{Secret: "secret", AccountID: account}, nil
	}}
	s := &site{t: t, dir: dir, Server: &Server{Store: all, Region: "eucad-1", Host: "s3.test", Open: v.Open,
		Suspended: func(string) bool { return false }, Done: func(*http.Request, *query.Request, time.Duration) {},
		OpenForm: v.OpenForm, Identify: identifyRoot,
		Limits: func(_ context.Context, account string) (cloud.Limits, error) {
			if account == otherAccount {
				return cloud.Limits{Set: map[string]int64{cloud.QuotaBuckets: 1, cloud.QuotaObjects: 0}}, nil
			}
			return cloud.Limits{}, nil
		},
		Admit:   func(context.Context, *query.Request) error { return nil },
		Welcome: func(context.Context) {}}}
	for _, change := range changes { // before it serves, or a client in another process would race with them
		change(s.Server)
	}
	server := httptest.NewServer(s.Server)
	s.url = server.URL
	t.Cleanup(func() {
		server.Close()
		if err := all.Close(); err != nil {
			t.Error(err)
		}
	})
	return s
}
