package member

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/crypto/acme/autocert"

	"eucad/roles/config"
	"eucad/roles/peer"
	"eucad/store"
	"eucad/store/base/trouble"
	"eucad/store/module/ec2"
	"eucad/store/schema"
	"eucad/store/sql/postgres"
	"eucad/store/sql/postgres/pgtest"
	"eucad/store/storetest"
)

// A site is a cloud whose leader, "one", has published its files, and which "two" has joined.
type site struct {
	*testing.T
	db       *store.DB
	one, two config.Config
}

func newSite(t *testing.T) *site {
	s := &site{T: t, one: config.Default()}
	database := storetest.Database(t)
	s.one.Dir, s.one.Database = t.TempDir(), database.String()
	s.one.Prices = s.write(s.one.Dir, "prices", "{}")
	s.open(s.one, "one") // before the cloud has keys
	_, err := peer.OpenCA(filepath.Join(s.one.Dir, "ca"))
	s.must(err)
	migrated := s.read(s.one.Dir, hostCAFile)

	s.db, err = schema.Open(filepath.Join(s.one.Dir, "eucad.db"), store.WithPostgres(pgtest.Term(t, database)))
	s.must(err)
	t.Cleanup(func() { s.db.Close() })
	s.change(func(tx store.Tx) error {
		_, err := ec2.ClaimHost(t.Context(), tx, identity("two"), "key")
		return errors.Join(err, tx.PutSetting(t.Context(), "page-key", "x"), Publish(t.Context(), tx, s.one, "one"))
	})

	s.two = s.one
	s.two.Dir = t.TempDir()
	s.two.Prices = s.write(s.two.Dir, "other-name", "{}")
	keys, err := ReadKeys(s.one)
	s.must(errors.Join(err, keys.save(s.two.Dir)))
	if s.read(s.two.Dir, hostCAFile) != migrated {
		t.Fatal("the CA of a migrated cloud was replaced")
	}
	return s
}

func (s *site) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *site) want(err error, text string) {
	s.Helper()
	if !strings.Contains(fmt.Sprint(err), text) {
		s.Fatalf("error = %v, want %q", err, text)
	}
}

func (s *site) write(dir, name, text string) string {
	s.must(writeSecret(filepath.Join(dir, name), []byte(text)))
	return filepath.Join(dir, name)
}

func (s *site) read(dir, name string) string {
	b, err := os.ReadFile(filepath.Join(dir, name))
	s.must(err)
	return string(b)
}

func (s *site) change(fn func(store.Tx) error) { s.must(s.db.Write(s.Context(), fn)) }

func (s *site) open(c config.Config, name string) *Member {
	s.Helper()
	m, err := Open(s.Context(), c, name, &trouble.List{Quiet: true})
	s.must(err)
	return m
}

func (s *site) refused(c config.Config, name, text string) {
	s.Helper()
	_, err := Open(s.Context(), c, name, nil)
	s.want(err, text)
}

func TestStandbyKeepsTheCloudsDefaults(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.change(func(tx store.Tx) error {
		return tx.PutSetting(t.Context(), digestSetting, `{"region": "eucad-1", "aws-names": "off"}`)
	})
	s.two.AWSNames, s.two.Defaulted = config.DefaultAWSNames, config.Defaulted{Region: true, AWSNames: true}
	_, err := Open(t.Context(), s.two, "two", nil)
	wrong, ok := errors.AsType[*config.RegionError](err)
	if !ok {
		t.Fatalf("Open with the default region = %v", err)
	}
	s.two.Region = wrong.Stored
	s.must(s.open(s.two, "two").Admit(t.Context()))
	if got := config.StoredRegion(s.two.Dir); got != "eucad-1" {
		t.Errorf("the recorded region is %q", got)
	}
}

func TestKeys(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.must(os.Remove(filepath.Join(s.two.Dir, apiCAFile)))
	two := s.open(s.two, "two")
	if s.read(s.two.Dir, apiCAFile) != s.read(s.one.Dir, apiCAFile) {
		t.Error("the API's CA was not restored from the database")
	}
	s.must(two.Admit(t.Context()))

	other := s.two
	other.Dir = t.TempDir()
	s.refused(other, "three", "eucad token create --role frontend")
	s.write(other.Dir, storeKeyFile, strings.Repeat("k", 32))
	s.refused(other, "three", "is not the key of the cloud")
	s.write(other.Dir, storeKeyFile, s.read(s.one.Dir, storeKeyFile))
	s.write(other.Dir, hostCAFile, "another")
	s.refused(other, "three", "is not the certificate authority")

	down := s.two
	down.Database = "postgres:///eucad?host=" + t.TempDir()
	if err := s.open(down, "two").Admit(t.Context()); !errors.Is(err, postgres.ErrUnreachable) {
		t.Errorf("Admit without a database = %v", err)
	}
	down.Database = s.two.Database + "&user=nobody"
	s.refused(down, "two", "--database-password-file")

	s.must(two.withRows(t.Context(), func(r rows) error {
		return r.conn.Exec(`INSERT INTO migration (name, hash) VALUES ('9999_future.sql', '')`)
	}))
	s.want(s.open(s.two, "two").Admit(t.Context()), "a newer eucad has migrated the store")

	s.change(func(tx store.Tx) error { return ec2.DenyHosts(t.Context(), tx, identity("two")) })
	s.want(two.Admit(t.Context()), "has been removed")
	s.refused(s.two, "two", "has been removed")
}

func TestSettings(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	one := s.open(s.one, "one")

	// An edited price list is the cloud's at once, and a stale copy prevents only a start.
	two := s.open(s.two, "two")
	s.write(s.one.Dir, "prices", "{ }")
	s.must(errors.Join(one.Admit(t.Context()), two.Admit(t.Context())))
	s.want(fmt.Errorf("%v", two.troubles.All()), "--prices is a file with SHA-256")
	s.refused(s.two, "two", "--prices")
	two.accepted, two.head = false, true // but not that of a host with guests
	s.must(two.Admit(t.Context()))
	s.refused(s.two, "two", "--prices") // and its copy has not become the cloud's
	two.accepted, two.digest["region"] = false, "other"
	s.want(two.Admit(t.Context()), "all front ends need the same settings")
	s.write(s.two.Dir, "other-name", "{ }")
	s.open(s.two, "two")

	// The name of a policy is a flag like any other.
	renamed := s.two
	renamed.Policy = "another"
	s.must(AllowChange(s.two.Dir))
	s.open(renamed, "two")
	s.want(one.Admit(t.Context()), "but another in the cloud")
	s.must(AllowChange(s.two.Dir))
	s.open(s.two, "two")

	s.two.Domain = "example.com"
	s.refused(s.two, "two", "--domain is example.com here, but eucad.internal in the cloud")
	s.must(AllowChange(s.two.Dir))
	s.must(s.open(s.two, "two").Admit(t.Context()))
	s.want(one.Admit(t.Context()), "--domain is eucad.internal here")
	s.two.Domain = "example.net"
	s.refused(s.two, "two", "--domain") // one change was allowed

	s.change(func(tx store.Tx) error { return ec2.FreeHost(t.Context(), tx, identity("two")) })
	s.open(s.one, "one") // the only front end decides
}

func TestACME(t *testing.T) {
	t.Parallel()
	s, ctx := newSite(t), t.Context()
	s.write(s.one.Dir, "acme/example.com", "migrated certificate")
	one, two := s.open(s.one, "one"), s.open(s.two, "two")
	one.importACME(ctx)
	s.must(one.ACME().Put(ctx, "example.com+token", []byte("challenge")))
	for name, want := range map[string]string{"example.com": "migrated certificate", "example.com+token": "challenge"} {
		if got, err := two.ACME().Get(ctx, name); string(got) != want {
			t.Errorf("%s = %q, %v; want %q", name, got, err, want)
		}
	}
	s.must(one.ACME().Delete(ctx, "example.com+token"))
	if _, err := two.ACME().Get(ctx, "example.com+token"); !errors.Is(err, autocert.ErrCacheMiss) {
		t.Errorf("a finished challenge = %v", err)
	}
	s.must(two.withRows(ctx, func(r rows) error {
		plain, err := r.texts(`SELECT key FROM setting WHERE value LIKE '%PRIVATE KEY%' OR value LIKE '%certificate%'`)
		if len(plain) > 0 {
			t.Errorf("the settings %q are not sealed", plain)
		}
		return err
	}))

	s.two.Database = "postgres:///eucad?host=" + t.TempDir()
	down := s.open(s.two, "two").ACME()
	if got, err := down.Get(ctx, "example.com"); string(got) != "migrated certificate" {
		t.Errorf("without a database, the certificate = %q, %v", got, err)
	}
	if _, err := down.Get(ctx, "example.org"); !errors.Is(err, postgres.ErrUnreachable) {
		t.Errorf("without a database, an unknown entry = %v", err)
	}
}
