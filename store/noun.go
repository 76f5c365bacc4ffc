package store

import (
	"context"
	"slices"
	"strings"

	"eucad/store/cloud"
)

// A Kind names a table, and its lines in the change feed.
type Kind string

// The kinds of the engine's rows. A tag counts as a change of its own kind, with the id of
// the resource that has it.
const (
	KindAccount   Kind = "account"
	KindAccessKey Kind = "access_key"
	KindTag       Kind = "tag"
)

// A Noun says what the rows of a Table are. What must be done for each noun
// follows from it: changes are told by its Kind, an account that is deleted
// takes its rows along, and what has an id of EC2's can be tagged.
type Noun struct {
	Kind     Kind
	Prefixes []string // of its ids, which package cloud knows; none: EC2 does not know it, and it has no tags
	Describe string   // the EC2 action that lists it; "": there is none

	// NotForHosts says why no host is told when a row changes; "": its changes
	// reach plans, by a case for Kind where the change feed is read.
	NotForHosts string

	// Uses is what a row takes of its account's limits; NotLimited says why nothing
	// bounds how many rows an account has.
	Uses       []Use
	NotLimited string

	// Unlisted keeps writes out of the change feed and the audit trail, for rows that are only bookkeeping.
	// DB.Watch reports them; DB.RevOf may not.
	Unlisted bool

	// SharedTags says that accounts other than the owner may have tags on a row. They are deleted with it.
	SharedTags bool

	// Tombstones records the id of each deleted row; see HasTombstone.
	Tombstones bool
}

// Nouns returns the nouns of this package, followed by those of the modules.
func Nouns(modules ...Module) (all []Noun) {
	for _, n := range tablesOf(modules) {
		all = append(all, n.noun())
	}
	return all
}

// Owned returns nil if account owns all of the resources ids, of whatever kind,
// so that it may tag them. Otherwise it returns the Fault of the first that it does
// not, with all others of that kind.
func (rx Rx) Owned(ctx context.Context, account string, ids ...string) error {
	parts := map[string]map[string]bool{} // by prefix, once one was asked for
	var missing []string
	for _, id := range ids {
		prefix := idPrefix(id)
		_, n := findPrefix(rx.c.modules, prefix)
		if n == nil {
			return cloud.Faultf("InvalidID", "The ID '%.128s' is not valid", id)
		}
		if err := cloud.CheckID(prefix, id); err != nil {
			return err
		}
		var ok bool
		var err error
		if slices.Contains(n.noun().Prefixes, prefix) {
			ok, err = n.owns(ctx, rx, account, id)
		} else {
			if parts[prefix] == nil {
				parts[prefix], err = n.partsOf(ctx, rx, account, prefix)
			}
			ok = parts[prefix][id]
		}
		if err != nil {
			return err
		}
		if !ok && (missing == nil || strings.HasPrefix(missing[0], prefix+"-")) && !slices.Contains(missing, id) {
			missing = append(missing, id)
		}
	}
	if missing != nil {
		return cloud.NotFound(missing...)
	}
	return nil
}

func idPrefix(id string) string { return id[:max(0, strings.LastIndexByte(id, '-'))] }

// findPrefix returns the module and the table in whose rows ids with this prefix are, or nil.
func findPrefix(modules []Module, prefix string) (*Module, *table) {
	for i := range modules {
		for _, t := range modules[i].Tables {
			if t.untyped().hasPrefix(prefix) {
				return &modules[i], t.untyped()
			}
		}
	}
	return nil, nil
}
