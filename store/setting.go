package store

import (
	"context"
	"database/sql"
	"errors"
	"slices"
	"strings"
)

// secretSettings are those that would let a stranger in who has a copy of the
// store: they are kept sealed.
var secretSettings = []string{"ca-api", "ca-guests", "ca-hosts", "gossip-lan", "gossip-wan", "page-key", "ssh-host-key"}

// sealedPrefix begins the value of a setting that is sealed.
const sealedPrefix = "sealed:"

// Setting returns the value kept under key, or "".
func (rx Rx) Setting(ctx context.Context, key string) (string, error) {
	var v string
	err := rx.c.queryRow(ctx, `SELECT value FROM setting WHERE key = ?`, key).Scan(&v)
	if errors.Is(err, sql.ErrNoRows) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	return SettingKey{rx.c.seal}.Unseal(key, v)
}

// SettingWith returns the first setting whose key begins with prefix and that has
// this value, or "".
func (rx Rx) SettingWith(ctx context.Context, prefix, value string) (string, error) {
	keys, err := rx.texts(ctx, `SELECT key FROM setting WHERE key >= ? AND key < ? AND value = ? ORDER BY key LIMIT 1`,
		prefix, prefix+"\x7f", value)
	return strings.Join(keys, ""), err
}

// PutSetting keeps value under key.
func (tx Tx) PutSetting(ctx context.Context, key, value string) error {
	if value != "" && (key == keyCheckSetting || slices.Contains(secretSettings, key)) {
		value = SettingKey{tx.c.seal}.Seal(key, value)
	}
	return tx.c.exec(
		ctx, `INSERT INTO setting (key, value) VALUES (?, ?) ON CONFLICT (key) DO UPDATE SET value = excluded.value`, key,
		value,
	)
}
