package frontend

import (
	"context"

	"eucad/api/s3"
	"eucad/roles/frontend/localdisk"
	"eucad/roles/frontend/orphan"
)

// newOrphans returns what lists, adopts and removes the orphans of the whole cloud.
func (f *FrontEnd) newOrphans() *orphan.Manager {
	return &orphan.Manager{
		DB: f.db, Objects: f.objects.Store, Dir: f.cfg.Dir, Zones: f.zones.Names, ClusterOf: f.zones.ClusterOf,
		Server: f.Pools.Server, Host: f.orphanHost,
		Unreferenced: f.Disks.NewChecker().Unreferenced, BucketKeys: s3.KMSKeysOf, ImagePath: f.Disks.Images.Path,
		IsBase:        func(hash string) bool { return f.opt.IsBase != nil && f.opt.IsBase(hash) },
		VerifyStorage: f.Pools.VerifyStorage, Started: f.db.Now(), Telemetry: f.Telemetry,
		ImageSize: func(hash string) (int64, error) {
			m, err := f.opt.OpenImage(hash)
			if err != nil {
				return 0, err
			}
			defer m.Close()
			return m.Size(), nil
		},
	}
}

func (f *FrontEnd) orphanHost(ctx context.Context, node string) (orphan.Host, error) {
	if node == f.opt.Name && f.opt.Orphans != nil {
		return f.opt.Orphans, nil
	}
	if f.ownDisks(node) != nil { // simulated guests do not outlive the process
		return nil, nil
	}
	c, err := f.Hosts.Node(ctx, node)
	if err != nil {
		return nil, err
	}
	return orphan.Remote{Client: c}, nil
}

// newMigrator returns what moves node-local volumes to volume servers.
func (f *FrontEnd) newMigrator() *localdisk.Migrator {
	return &localdisk.Migrator{DB: f.db, Server: f.Pools.Server,
		Node: func(ctx context.Context, node string) (localdisk.Node, error) {
			if own := f.ownDisks(node); own != nil {
				return own, nil
			}
			c, err := f.Hosts.Node(ctx, node)
			return localdisk.Remote{Client: c}, err
		}}
}

// ownDisks returns the disks of a node that runs in this process, and nil for any other.
func (f *FrontEnd) ownDisks(node string) localdisk.Node {
	if f.opt.LocalDisks == nil {
		return nil
	}
	return f.opt.LocalDisks(node)
}
