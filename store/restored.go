package store

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"
)

const (
	restoredSetting = "restored"      // when the store was last restored from a backup
	isolatedSetting = "isolated-from" // see Rx.IsolatedFrom
)

// SetRestored records that the store was restored just now, and isolates it from these hosts.
func (tx Tx) SetRestored(ctx context.Context, hosts []string) error {
	return errors.Join(tx.PutSetting(ctx, isolatedSetting, strings.Join(hosts, " ")),
		tx.PutSetting(ctx, restoredSetting, tx.Now().Format(time.RFC3339)))
}

// Restored reports whether the store was ever restored from a backup.
func (rx Rx) Restored(ctx context.Context) (bool, error) {
	at, err := rx.Setting(ctx, restoredSetting)
	return at != "", err
}

// RestoredAt returns when the store was last restored from a backup, or the zero time.
func (rx Rx) RestoredAt(ctx context.Context) (time.Time, error) {
	at, err := rx.Setting(ctx, restoredSetting)
	if at == "" {
		return time.Time{}, err
	}
	return time.Parse(time.RFC3339, at)
}

// IsolatedFrom returns the hosts that have not connected since the store was restored. The
// front end must not contact them: it may be a rehearsal, and they may belong to the live cloud.
func (rx Rx) IsolatedFrom(ctx context.Context) ([]string, error) {
	hosts, err := rx.Setting(ctx, isolatedSetting)
	return strings.Fields(hosts), err
}

// EndIsolation allows the front end to contact a host, or all hosts for "".
func (tx Tx) EndIsolation(ctx context.Context, host string) error {
	hosts, err := tx.IsolatedFrom(ctx)
	if err != nil {
		return err
	}
	hosts = slices.DeleteFunc(hosts, func(name string) bool { return host == "" || name == host })
	return tx.PutSetting(ctx, isolatedSetting, strings.Join(hosts, " "))
}
