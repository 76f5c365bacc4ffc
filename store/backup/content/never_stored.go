package content

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"

	"eucad/store"
	"eucad/store/module/ec2"
)

// key names a source in ec2.NeverStoredSetting.
func (s source) key() string { return cmp.Or(s.hash, s.snapshot) }

// neverStored returns nil unless RecordNeverStored has run.
func (c *Checker) neverStored(ctx context.Context) (keys []string, err error) {
	err = c.Read(ctx, func(rx store.Rx) error {
		text, err := rx.Setting(ctx, ec2.NeverStoredSetting)
		if text == "" {
			return err
		}
		return json.Unmarshal([]byte(text), &keys)
	})
	return keys, err
}

// RecordNeverStored makes checks and backups skip the images and snapshots that have no content now. It is for the
// simulator, whose early versions stored none. Only the first call for a store counts, so later losses are reported.
func (c *Checker) RecordNeverStored(ctx context.Context, db *store.DB) error {
	if known, err := c.neverStored(ctx); known != nil || err != nil {
		return err
	}
	r, err := c.readRecords(ctx)
	if err != nil {
		return err
	}
	inv, err := c.list(ctx, nil)
	if err != nil {
		return err
	}
	keys := []string{}
	for _, n := range r.needs {
		for _, s := range n.sources {
			if err := inv.hasSource(s); err != nil && err != errUnchecked {
				keys = append(keys, s.key())
			}
		}
	}
	slices.Sort(keys)
	text, err := json.Marshal(slices.Compact(keys))
	if err != nil {
		return err
	}
	return db.Write(ctx, func(tx store.Tx) error { return tx.PutSetting(ctx, ec2.NeverStoredSetting, string(text)) })
}

// skipNeverStored removes the resources from r that depend on content that was never stored.
func (c *Checker) skipNeverStored(ctx context.Context, r *records, inv *inventory) error {
	keys, err := c.neverStored(ctx)
	before := len(r.needs)
	for id, n := range r.needs {
		if slices.ContainsFunc(n.sources, func(s source) bool { return slices.Contains(keys, s.key()) }) {
			delete(r.needs, id)
		}
	}
	if len(r.needs) < before {
		inv.unchecked = append(inv.unchecked, Unchecked{"the images and snapshots of an earlier simulator",
			Skip("it stored no content")})
	}
	return err
}
