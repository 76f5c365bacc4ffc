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
	if err := tx.trimAudit(ctx); err != nil {
		return err
	}
	var principal []byte
	if c.Principal != nil {
		principal, _ = json.Marshal(c.Principal.Summary()) // strings and times cannot fail
	}
	return tx.c.exec(ctx, `INSERT INTO audit (at, account_id, access_key, service, action, request_id, source, principal)
		VALUES (?, ?, ?, ?, ?, ?, ?, ?)`,
		tx.now.UnixMilli(), c.AccountID, c.AccessKey, c.Service, c.Action, c.RequestID, c.Source, string(principal))
}

// An account cannot delete its lines of the audit trail, so they do not count as its rows. Instead the table keeps only
// the newest lines. The audit files have the others.
const (
	minAuditLines, maxAuditLines = 32_000, 10_000_000 // a new leader reads up to the minimum

	diskPerAuditLine = 5 << 10 // twenty times its size
	auditCut         = 1000    // calls between two trims
)

func auditLinesOn(disk int64) int64 {
	return min(max(disk/diskPerAuditLine, minAuditLines), maxAuditLines)
}

// trimAudit deletes a few of the oldest lines, if there are too many.
func (tx Tx) trimAudit(ctx context.Context) error {
	c := tx.c
	if c.audited++; c.audited%auditCut != 0 || c.auditLines == 0 {
		return nil
	}
	return c.exec(ctx, `DELETE FROM audit WHERE rowid < (SELECT MIN(rowid) FROM audit) + ?
		AND rowid <= (SELECT MAX(rowid) FROM audit) - ?`, 2*auditCut, c.auditLines)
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
