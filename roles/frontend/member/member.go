// Package member keeps a front end with a database in step with the other front ends of its cloud, whichever leads.
//
// It joins a host as a front end, shares the certificate authorities and the ACME cache through sealed settings,
// and refuses a front end that was removed, has other keys, or has other settings than the cloud.
package member

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"eucad/roles/config"
	"eucad/roles/peer"
	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/base/trouble"
	"eucad/store/cloud/authority"
	"eucad/store/sql/postgres"
)

const (
	checkEvery = 5 * time.Second
	settingsIn = "the settings of this front end" // as a trouble
)

// A Member is one front end's view of its cloud. Its methods may be called concurrently.
type Member struct {
	// Deny lists the hosts that were removed from the cloud.
	Deny peer.DenyList

	cfg      config.Config
	name     string
	database *postgres.Database
	troubles *trouble.List
	head     bool // see hasHead

	mu       sync.Mutex
	digest   digest
	accepted bool  // the cloud's digest has matched, or was replaced, since this process started
	outdated error // the cloud's settings have changed since then
}

// A refusal is an error that waiting does not fix.
type refusal struct{ error }

func (r refusal) Unwrap() error { return r.error }

func refusef(format string, args ...any) error { return refusal{fmt.Errorf(format, args...)} }

func isRefusal(err error) bool { return errors.As(err, new(refusal)) }

// Open checks that this host may be a front end of the cloud in its database. If the database does not answer, a
// host that has the cloud's keys goes on, and Run checks later. Any other host waits for the database.
func Open(ctx context.Context, c config.Config, name string, troubles *trouble.List) (*Member, error) {
	m := &Member{cfg: c, name: name, troubles: troubles, head: hasHead(c.Dir)}
	var err error
	if m.database, err = postgres.Parse(c.Database, c.DatabasePasswordFile); err != nil {
		return nil, err
	}
	if m.digest, err = digestOf(c); err != nil {
		return nil, err
	}
	if err := authority.Upgrade(c.Dir); err != nil {
		return nil, err
	}
	hasKeys := exists(c.Dir, storeKeyFile) && exists(c.Dir, hostCAFile) && exists(c.Dir, apiCAFile)
	for {
		switch err := m.check(ctx); {
		case err == nil:
			return m, nil
		case isRefusal(err):
			return nil, err
		case isLoginError(err) && !m.head:
			return nil, fmt.Errorf("%w; give this host the database's password with --database-password-file FILE, or "+
				"in PGPASSWORD or PGPASSFILE in eucad's environment, and allow the host in pg_hba.conf", err)
		case hasKeys:
			return m, nil
		default:
			slog.Warn("waiting for the database", "err", err)
		}
		if !clock.Sleep(ctx, clock.System, time.Second) {
			return nil, ctx.Err()
		}
	}
}

// hasHead reports whether the host is also a head, whose guests must not depend on the database.
func hasHead(dir string) bool {
	_, err := peer.LoadCredentials(filepath.Join(dir, peerDir))
	return err == nil
}

// Run repeats the checks of Open until ctx ends or this front end is refused.
func (m *Member) Run(ctx context.Context) error {
	imported := m.cfg.ACME == ""
	for clock.Sleep(ctx, clock.System, checkEvery) {
		switch err := m.check(ctx); {
		case isRefusal(err):
			return err
		case err != nil: // the election reports a database that is down
			slog.Debug("cannot compare this front end with the database", "err", err)
		case !imported:
			m.importACME(ctx)
			imported = true
		}
	}
	return nil
}

// Admit returns an error if this front end must not take over now.
func (m *Member) Admit(ctx context.Context) error {
	if err := m.check(ctx); err != nil {
		return err
	}
	m.mu.Lock()
	outdated := m.outdated
	m.mu.Unlock()
	if outdated != nil {
		return outdated
	}
	return m.withRows(ctx, func(r rows) error {
		applied, err := r.texts(`SELECT name FROM migration`)
		for _, name := range applied {
			if !store.KnowsMigration(name) {
				return fmt.Errorf("a newer eucad has migrated the store (%s), so this front end cannot lead: upgrade it", name)
			}
		}
		return err
	})
}

// check compares this front end with the database.
func (m *Member) check(ctx context.Context) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.withRows(ctx, func(r rows) error {
		if err := m.checkKeys(r); err != nil {
			return err
		}
		denied, err := r.texts(`SELECT identity FROM host_denied`)
		if err != nil {
			return err
		}
		if m.Deny.Set(denied); slices.Contains(denied, identity(m.name)) {
			return refusef("the front end %s has been removed from this cloud; to add it again, run eucad token create "+
				"--role frontend --name %[1]s on another front end, and start with --join and --token", m.name)
		}
		return m.checkSettings(r)
	})
}

func (m *Member) checkKeys(r rows) error {
	if _, err := r.secret("page-key"); err != nil { // a migrated store has it before the CAs
		return err
	}
	for _, kind := range authority.Kinds {
		stored, err := r.secret(kind.Setting())
		if err == nil && stored != "" {
			err = syncCA(m.cfg.Dir, kind, stored)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (m *Member) checkSettings(r rows) error {
	stored, err := r.setting(digestSetting)
	if err != nil || stored == "" { // the first leader stores its own
		return err
	}
	var cloud digest
	if err := json.Unmarshal([]byte(stored), &cloud); err != nil {
		return fmt.Errorf("read the setting %s: %w", digestSetting, err)
	}
	if m.accepted {
		return m.followSettings(r, cloud)
	}
	if err := m.checkRegion(cloud["region"]); err != nil {
		return err
	}
	others, err := r.texts(`SELECT identity FROM host_key WHERE identity LIKE ? AND identity <> ?`, identity("%"),
		identity(m.name))
	if err != nil {
		return err
	}
	if differences := m.digest.differences(cloud); len(differences) > 0 {
		if len(others) > 0 && !exists(m.cfg.Dir, changeFile) {
			if m.head && len(m.digest.strictDifferences(cloud)) == 0 { // a stale price list must not stop guests' disks
				m.accepted = true
				return m.followSettings(r, cloud)
			}
			return refusef("all front ends need the same settings: %s; start this one with the cloud's settings or, to "+
				"change them for the whole cloud, run eucad frontend change-settings here first",
				strings.Join(differences, "; "))
		}
		maps.Copy(cloud, m.digest)
		if err := r.put(digestSetting, cloud.String()); err != nil {
			return err
		}
		slog.Info("the cloud's settings are now this front end's", "changes", strings.Join(differences, "; "))
	}
	if err := os.Remove(filepath.Join(m.cfg.Dir, changeFile)); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	m.accepted = true
	return nil
}

// checkRegion lets a front end that has never led learn its cloud's region.
func (m *Member) checkRegion(region string) error {
	switch {
	case config.StoredRegion(m.cfg.Dir) != "":
	case region == m.cfg.Region:
		_ = m.cfg.RecordRegion() // a full disk must not refuse it; the next start asks again
	case m.cfg.Defaulted.Region:
		return refusal{&config.RegionError{Stored: region, Given: m.cfg.Region}}
	}
	return nil
}

// followSettings handles changes while this front end runs. An edit of a file that needs no restart changes the
// cloud's digest. Such a file does not prevent a takeover.
func (m *Member) followSettings(r rows, cloud digest) error {
	now, err := digestOf(m.cfg)
	if err != nil { // whoever reads the file reports it
		now = m.digest
	}
	for _, flag := range reloaded {
		if now[flag] == m.digest[flag] {
			continue
		}
		cloud[flag] = now[flag]
		if err := r.put(digestSetting, cloud.String()); err != nil {
			return err
		}
		m.digest[flag] = now[flag]
	}
	m.outdated = describe(m.digest.strictDifferences(cloud))
	m.troubles.Note(settingsIn, describe(m.digest.differences(cloud)),
		"give this front end the same flags and files as the others; a changed flag needs a restart")
	return nil
}

func describe(differences []string) error {
	if len(differences) == 0 {
		return nil
	}
	return errors.New("the cloud's settings have changed: " + strings.Join(differences, "; "))
}
