package cloudformation

import (
	"context"
	"slices"
	"strings"
	"time"

	"eucad/api/cloudformation/resource"
	"eucad/store"
	cfn "eucad/store/module/cloudformation"
	"eucad/store/module/deletion"
)

// A row is a resource with its decrypted state.
type row struct {
	cfn.Resource
	state

	due, progressed time.Time // of its step; not stored, so that downtime does not count as waiting
	explained       time.Time // the progressed after which an event has said what it waits for
	logged          *cfn.Step // the last one whose internal error is in the log

	stoppedBy deletion.Cause // why its timeout stands still, as last reported

	size int // of its state, when that was last read or stored
}

type state struct {
	Applied config // the latest that a step has tried to reach

	// From is what the running update starts from. While the row is dirty, Prior is the last one that was complete.
	From, Prior *config  `json:",omitempty"`
	PriorNeeds  []string `json:",omitempty"` // the Needs that go with Prior

	Attributes resource.Values  `json:",omitempty"`
	Journal    resource.Journal `json:",omitempty"`
}

// A config is an evaluated resource of a template.
type config struct {
	// Properties still have their references to secrets, because a changed secret alone causes no update.
	// Resolved is set if there are any.
	Properties, Resolved resource.Values `json:",omitempty"`

	Metadata, CreationPolicy, UpdatePolicy resource.Values   `json:",omitempty"`
	Tags                                   map[string]string `json:",omitempty"` // the stack's

	Secrets []string          `json:",omitempty"`
	Lookups map[string]string `json:",omitempty"` // see version

	// Traced says that Secrets also has what derives from secrets. Releases before 0.12.0 may have missed that.
	Traced bool `json:",omitempty"`
}

func (c *config) values() resource.Values {
	if c.Resolved != nil {
		return c.Resolved
	}
	return c.Properties
}

// unique returns the random part of the row's ID.
func (r *row) unique() string { return r.ID[strings.IndexByte(r.ID, '/')+1:] }

func (r *row) secrets() []string {
	all := r.Applied.Secrets
	for _, c := range []*config{r.From, r.Prior} {
		if c != nil {
			all = slices.Concat(all, c.Secrets)
		}
	}
	if k := kindOf(r.Type); k != nil {
		for name, value := range r.Attributes {
			if k.hides(r, name) {
				all = append(slices.Clip(all), resource.Values{"v": value}.Strings("v")...) // name may have dots
			}
		}
	}
	return all
}

func openRow(rx store.Rx, stored cfn.Resource) (*row, error) {
	r := &row{Resource: stored}
	r.Sealed = nil
	return r, unseal(rx, r.ID, stored.Sealed, &r.state)
}

func loadRows(ctx context.Context, rx store.Rx, stackID string) ([]*row, error) {
	stored, err := cfn.ResourcesOf(ctx, rx, stackID)
	rows := make([]*row, len(stored))
	for i := 0; i < len(rows) && err == nil; i++ {
		if rows[i], err = openRow(rx, stored[i]); err == nil {
			rows[i].size = len(stored[i].Sealed)
		}
	}
	return rows, err
}

func (r *row) save(ctx context.Context, tx store.Tx) (err error) {
	stored := r.Resource
	if stored.Sealed, err = seal(tx.Rx, r.ID, &r.state); err != nil {
		return err
	}
	r.size = len(stored.Sealed)
	return cfn.Resources.Put(ctx, tx, stored)
}

// liveRows returns the rows that stand for their logical IDs.
func liveRows(rows []*row) map[string]*row {
	live := make(map[string]*row, len(rows))
	for _, r := range rows {
		if r.Retired == "" {
			live[r.LogicalID] = r
		}
	}
	return live
}
