package ec2

import (
	"context"
	"database/sql"
	"errors"
	"slices"
	"strings"

	"eucad/store"
	"eucad/store/cloud"
)

// JoinTokens are tokens by which hosts may join or did.
var JoinTokens = store.NewTable(
	store.Noun{Kind: KindJoinToken, NotForHosts: "only the front end lets hosts in"},
	func(t *cloud.JoinToken) (id, account string) { return t.ID, "" })

// ClaimHost gives the name in identity to the host with this key, unless
// another key has it: then it returns false.
func ClaimHost(ctx context.Context, tx store.Tx, identity, key string) (bool, error) {
	var holder string
	err := tx.Row(ctx, `SELECT key FROM host_key WHERE identity = ?`, identity).Scan(&holder)
	if errors.Is(err, sql.ErrNoRows) {
		return true, tx.Exec(ctx, `INSERT INTO host_key (identity, key) VALUES (?, ?)`, identity, key)
	}
	return holder == key, err
}

// HostsNamed returns the identities with this name that hosts have.
func HostsNamed(ctx context.Context, rx store.Rx, name string) ([]string, error) {
	all, err := rx.Column(ctx, `SELECT identity FROM host_key ORDER BY identity`)
	return slices.DeleteFunc(all, func(id string) bool { return !strings.HasSuffix(id, "/"+name) }), err
}

// FreeHost gives up the name in identity: another host may have it.
func FreeHost(ctx context.Context, tx store.Tx, identity string) error {
	return tx.Exec(ctx, `DELETE FROM host_key WHERE identity = ?`, identity)
}

// DenyHosts shuts out hosts by identity.
func DenyHosts(ctx context.Context, tx store.Tx, identities ...string) error {
	for _, id := range identities {
		if err := tx.Exec(ctx, `INSERT INTO host_denied (identity) VALUES (?) ON CONFLICT (identity) DO NOTHING`,
			id); err != nil {
			return err
		}
	}
	return nil
}

// AdmitHost takes back DenyHosts.
func AdmitHost(ctx context.Context, tx store.Tx, identity string) error {
	return tx.Exec(ctx, `DELETE FROM host_denied WHERE identity = ?`, identity)
}

// DeniedHosts returns the identities that are shut out.
func DeniedHosts(ctx context.Context, rx store.Rx) ([]string, error) {
	return rx.Column(ctx, `SELECT identity FROM host_denied ORDER BY identity`)
}
