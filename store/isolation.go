package store

import (
	"context"
	"slices"
	"strings"
)

const isolatedSetting = "isolated-from" // see Rx.IsolatedFrom

// Isolate sets the hosts that IsolatedFrom returns.
func (tx Tx) Isolate(ctx context.Context, hosts []string) error {
	return tx.PutSetting(ctx, isolatedSetting, strings.Join(hosts, " "))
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
