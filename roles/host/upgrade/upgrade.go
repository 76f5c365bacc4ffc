// Package upgrade finds the steps under "Before you upgrade" in the changelog that affect a host.
//
// It runs in the new release's binary, beside the previous release's running eucad, and changes nothing. So it reads
// that release's files and tables as they are. Replace the steps after each release.
package upgrade

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"eucad/api/admin"
	"eucad/roles/config"
	"eucad/roles/frontend/database"
	"eucad/store/backup"
	"eucad/store/sql/postgres"
	"eucad/store/sql/sqldb"
	"eucad/store/sql/sqlite"
)

// A host has the settings with which the new release will start.
type host struct {
	config.Config

	store sqldb.Conn // nil unless the host is a front end
}

// A step returns nothing if it does not affect the host.
type step struct {
	subject string
	find    func(context.Context, host) ([]admin.Finding, error)
}

// Release is the one whose steps these are. Hosts that have it already are past them.
const Release = "0.12"

var steps = []step{
	{"guests' connections", guestsOnSite},
	{"subscriptions", subscriptionsOnSite},
	{"OpenID Connect providers", providersOnSite},
	{"health checks", healthChecksOnSite},
	{"routing and capacity", wholeHost},
	{"Slurm", slurmGraceTime},
	{"the mail server", unverifiedMail},
	{"the scheduling policy", failingAdmission},
	{"SSE-C", customerKeysOverHTTP},
	{"AWS's host names", globalNames},
	{"session documents", sessionKeys},
	{"accounts", accountSettings},
	{"the size of accounts", largeStore},
	{"images", metadataTokens},
	{"stacks", stackVolumes},
	{"volumes", nodeLocalVolumes},
	{"launch templates and log groups", plaintext},
	{"scripts", everyCloud},
}

// Steps returns a note for each change that tenants or the site will notice.
func Steps(ctx context.Context, c config.Config) (found []admin.Finding) {
	h := host{Config: c}
	if database.HasFrontEnd(h.Dir) {
		var err error
		if h.store, err = openStore(ctx, h.Config); err != nil {
			return []admin.Finding{{What: "cannot open the store: " + err.Error(), Fix: seeChangelog}}
		}
		defer h.store.Close()
	}
	for _, s := range steps {
		some, err := s.find(ctx, h)
		found = append(found, some...)
		if err != nil {
			found = append(found, admin.Finding{Skipped: true, What: fmt.Sprintf("cannot check %s: %v", s.subject, err),
				Fix: seeChangelog})
		}
	}
	return found
}

const seeChangelog = `see "Before you upgrade" in the changelog`

func openStore(ctx context.Context, c config.Config) (sqldb.Conn, error) {
	db, err := database.Find(c)
	if err != nil {
		return nil, err
	}
	if db != nil {
		return db.Reader(ctx, postgres.Store)
	}
	conn, err := sqlite.Open(filepath.Join(c.Dir, backup.StoreFile), 10*time.Second)
	return &sqlite.Engine{Conn: conn}, err
}

// rows decodes the JSON in the only column of a query. A host without a store has no rows.
func rows[T any](h host, query string) (all []T, _ error) {
	if h.store == nil {
		return nil, nil
	}
	r, err := h.store.Query(query)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	for r.Next() {
		var body []byte
		var row T
		if err := r.Scan(&body); err != nil {
			return nil, err
		}
		if err := json.Unmarshal(body, &row); err != nil {
			return nil, err
		}
		all = append(all, row)
	}
	return all, r.Err()
}

// note returns one finding that names the affected things after what, or none if there are none.
func note(what string, names []string, fix string) []admin.Finding {
	return noteIf(len(names) > 0, what+": "+list(names), fix)
}

func list(names []string) string {
	const shown = 10
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	if len(names) > shown {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:shown], ", "), len(names)-shown)
	}
	return strings.Join(names, ", ")
}

func (h host) isSet(variable string) bool { return h.Given[variable] != "" }

// noteIf returns one finding, or none.
func noteIf(affected bool, what, fix string) []admin.Finding {
	if !affected {
		return nil
	}
	return []admin.Finding{{OK: true, Note: true, What: what, Fix: fix}}
}
