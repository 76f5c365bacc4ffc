package store

import (
	"context"
	"encoding/json"
	"time"

	"eucad/store/cloud"
)

// Audit adds the call that ctx carries to the audit trail.
func (tx Tx) Audit(ctx context.Context) error {
	c := cloud.CallFrom(ctx)
	if c.Action == "" {
		return nil
	}
	tx.c.marker.audited = true
	var principal []byte
	if c.Principal != nil {
		principal, _ = json.Marshal(c.Principal.Summary()) // strings and times cannot fail
	}
	return tx.c.exec(ctx, `INSERT INTO audit (at, account_id, access_key, service, action, request_id, source, principal)
		VALUES (?, ?, ?, ?, ?, ?, ?, ?)`,
		tx.now.UnixMilli(), c.AccountID, c.AccessKey, c.Service, c.Action, c.RequestID, c.Source, string(principal))
}

// CallsTooOld reports whether there is a client token older than tokens, or a
// line of the audit trail older than audit: whether it is worth a write to drop them.
func (rx Rx) CallsTooOld(ctx context.Context, tokens, audit time.Time) (bool, error) {
	var some bool
	err := rx.c.queryRow(ctx, `SELECT EXISTS (SELECT 1 FROM client_token WHERE created < ?)
		OR COALESCE((SELECT at < ? FROM audit ORDER BY rowid LIMIT 1), FALSE)`,
		tokens.UnixMilli(), audit.UnixMilli()).Scan(&some)
	return some, err
}

// ExpireAudit drops lines of the audit trail that are older than before. They
// are the first ones, so only those that go are looked at.
func (tx Tx) ExpireAudit(ctx context.Context, before time.Time) error {
	return tx.c.exec(ctx, `DELETE FROM audit WHERE rowid < COALESCE(
		(SELECT rowid FROM audit WHERE at >= ? ORDER BY rowid LIMIT 1),
		(SELECT MAX(rowid) + 1 FROM audit))`, before.UnixMilli())
}

// LastCalls calls f with the last calls that have changed the cloud, up to so many, oldest first.
func (rx Rx) LastCalls(ctx context.Context, most int, f func(cloud.Call, time.Time)) error {
	rows, err := rx.c.query(ctx, `SELECT at, account_id, access_key, service, action, request_id, source, principal
		FROM audit WHERE rowid > (SELECT MAX(rowid) FROM audit) - ? ORDER BY rowid`, most)
	if err != nil {
		return err
	}
	defer rows.Close()
	for rows.Next() {
		var c cloud.Call
		var at int64
		var principal []byte
		err := rows.Scan(&at, &c.AccountID, &c.AccessKey, &c.Service, &c.Action, &c.RequestID, &c.Source, &principal)
		if err == nil && len(principal) > 0 {
			err = json.Unmarshal(principal, &c.Principal)
		}
		if err != nil {
			return err
		}
		f(c, time.UnixMilli(at).UTC())
	}
	return rows.Err()
}
