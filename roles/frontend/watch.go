package frontend

import (
	"path/filepath"

	"eucad/roles/frontend/capacity"
	"eucad/roles/frontend/notify"
)

// buildWatch makes the parts that warn the operator.
func (f *FrontEnd) buildWatch() (err error) {
	db, cfg := f.db, f.cfg
	f.capacity = capacity.New(capacity.Options{DB: db, Config: cfg, Term: f.opt.Term, Traffic: f.admin.Traffic,
		StoreFile: filepath.Join(cfg.Dir, StoreFile), Objects: f.objects.Store, Shares: f.Disks.Shares(),
		Zones: f.zones.Clusters, PoolSpace: f.Pools.Space, Addresses: f.admin.AddressPools})
	f.notifier, err = notify.New(notify.Options{Config: cfg.Notifications, Cloud: notify.CloudName(cfg), DB: db,
		Clock: db.Clock(), Troubles: db.Troubles(), Findings: f.admin.Findings, Changed: f.capacity.Changed,
		Undecided: f.capacity.Undecided})
	f.admin.Capacities, f.admin.TestNotifications = f.capacity, f.notifier.Test
	return err
}
