package frontend

import (
	"context"
	"net/http"
	"path/filepath"
	"time"

	"eucad/api/admin"
	"eucad/api/ec2/action"
	"eucad/api/kms"
	"eucad/api/s3"
	"eucad/api/service"
	"eucad/api/ssm/managed"
	"eucad/net/fabric"
	"eucad/roles/frontend/accesslog"
	"eucad/roles/frontend/backups"
	"eucad/roles/frontend/balancing"
	"eucad/roles/frontend/control"
	"eucad/roles/frontend/deliver"
	"eucad/roles/frontend/disks"
	"eucad/roles/frontend/endpoint"
	"eucad/roles/frontend/flowlog"
	"eucad/roles/frontend/gate"
	"eucad/roles/frontend/guests"
	"eucad/roles/frontend/hosts"
	"eucad/roles/frontend/meter"
	"eucad/roles/frontend/monitoring"
	"eucad/roles/frontend/orphan"
	"eucad/roles/frontend/pools"
	"eucad/roles/frontend/recovery"
	"eucad/roles/frontend/rescue"
	"eucad/roles/frontend/selfcheck"
	"eucad/roles/frontend/storage"
	"eucad/roles/frontend/web"
	"eucad/roles/loop"
	"eucad/roles/plan"
	"eucad/store/cloud"
	"eucad/store/cloud/place"
	"eucad/store/module/deletion"
	"eucad/store/module/ec2"
	"eucad/store/module/series"
	"eucad/store/object"
	"eucad/store/traffic"
)

// build makes everything above the stores. Each step uses only the fields that those before it have set.
func (f *FrontEnd) build(
	ctx context.Context, objectStore *object.Store, types *cloud.Types, policy place.Policy,
) error {
	ec2.WatchPolicy(f.db, policy)
	pageKey, err := f.prepareStore(ctx)
	if err != nil {
		return err
	}
	f.deletions, f.wakeControl = deletion.Watch(ctx, f.db), make(loop.Signal, 1)
	if err := f.buildParts(ctx, objectStore, types, []byte(pageKey)); err != nil {
		return err
	}
	if err := f.buildServices(types, policy); err != nil {
		return err
	}
	f.buildControllers(policy)
	if err := f.Hosts.Open(ctx, f.Controllers); err != nil {
		return err
	}
	f.buildAdmin(types, policy)
	f.buildWebConsole()
	return f.buildWatch()
}

func (f *FrontEnd) buildParts(ctx context.Context, objects *object.Store, types *cloud.Types, pageKey []byte) error {
	db, cfg, o := f.db, f.cfg, f.opt
	f.Books, f.Guests = meter.New(db, objects, cfg, types, f.zones), guests.New(db, cfg, o.Guests)
	g, err := gate.Open(ctx, gate.Options{DB: db, Config: cfg, Books: f.Books, Guests: f.Guests,
		Archive: objects.Folder("audit"), Shared: o.Term != nil, Faults: o.Development.Faults})
	if err != nil {
		return err
	}
	o.Development.adapt(g.Verifier)
	f.gate, f.api, f.objects = g, g.NewHandler(pageKey), newObjects(db, cfg, objects, g)
	f.Endpoints = endpoint.New(db, cfg, f.api, &f.objects.Server)
	f.Pools = pools.New(pools.Options{DB: db, Dir: cfg.Dir, Name: o.Name, Term: o.Term, Zones: f.zones,
		VolumeServer: o.VolumeServer})
	f.Disks = disks.New(disks.Options{DB: db, Config: cfg, Term: o.Term, S3: &f.objects.Server, Messages: f.Messages,
		Telemetry: f.Telemetry, Zones: f.zones, Guests: f.Guests, Gate: g, Pools: f.Pools, ImageDir: o.ImageDir})
	f.backups = backups.New(backups.Options{DB: db, Config: cfg, Term: o.Term, Objects: objects, Zones: f.zones,
		Pools: f.Pools})
	f.Hosts = hosts.New(hosts.Options{DB: db, Config: cfg, Self: o.Self, OwnZones: o.Zones, Term: o.Term, Zones: f.zones,
		Books: f.Books, Guests: f.Guests, Endpoints: f.Endpoints, Pools: f.Pools, Disks: f.Disks, Log: f.backups.Log})
	f.Guests.Hosts, f.Pools.Hosts = f.Hosts, f.Hosts // the only link to a later part
	return nil
}

func (f *FrontEnd) buildServices(types *cloud.Types, policy place.Policy) error {
	db, cfg, objects, books, contents := f.db, f.cfg, f.objects, f.Books, f.Disks.Contents
	f.Series = series.New(f.Telemetry, db, books.Count)
	f.AccessLogs = accesslog.New(db, &objects.Server)
	repair := storage.Repair{DB: db, Contents: contents, Disks: contents.Disks, Trail: f.gate.Trail}
	f.deps = service.Deps{DB: db, Site: cfg.Site, Directory: f.gate.Directory, Client: f.api,
		Keys: kms.NewKeys(cfg.Site.Region), Budget: f.api.Budget}
	db.Troubles().Watch(f.api.Budget.Troubles)
	f.FlowLogs = flowlog.New(f.deps, filepath.Join(cfg.Dir, "flow-logs"), objects.DeliverFlowLog)
	f.streams, f.functions = f.newConnect(), newFunctions(f, policy)
	f.rds = f.newRDS()
	f.agents = managed.New(managed.Options{Deps: f.deps, Series: f.Series, Trail: f.gate.Trail, Count: books.Count,
		RelayAddress: fabric.APIRelay})
	outside, err := f.outside()
	if err != nil {
		return err
	}
	env := &action.Env{DB: db, Guests: f.Guests, BucketOwner: objects.bucketOwner,
		AcceptsFlowLog: objects.AcceptsFlowLog, CheckObjectAccess: objects.CheckAccess,
		Cfg: action.Config{Site: cfg.Site, Zones: f.zones.Names, Types: types, Policy: policy}}
	ec2Loops := []service.Loop{
		{Name: "flow logs", Every: f.flowLogInterval(), Do: f.FlowLogs.Finish},
		{Name: "images", Every: disks.CollectEvery, RealTime: true, Do: f.Disks.ImageCollector()},
		{Name: "snapshot repair", Every: time.Hour, RealTime: true, Do: repair.Run},
	}
	f.services = f.newServices(env, ec2Loops, outside)
	ec2 := &f.services[0]
	ec2.Files = map[string]http.HandlerFunc{guests.IdentityCertificatePath: f.Guests.ServeIdentityCertificate}
	f.api.Add(f.services...)
	return nil
}

// flowLogInterval returns how often flow logs are delivered. With a database, short files go straight
// to their buckets: a second copy of an unfinished file could be delivered twice after a takeover.
func (f *FrontEnd) flowLogInterval() time.Duration {
	if f.opt.Term != nil {
		return gate.UploadEvery
	}
	return flowlog.FinishEvery
}

func (f *FrontEnd) buildControllers(policy place.Policy) {
	db, cfg := f.db, f.cfg
	var blockers []control.Blocker
	for _, s := range f.services {
		blockers = append(blockers, s.Blockers...)
	}
	for _, k := range f.upkeep {
		blockers = append(blockers, k.Blocker)
	}
	f.Rescuer = rescue.New(db, rescue.Options{Policy: policy, Fencer: f.Hosts, Load: f.Guests.NodeLoad})
	f.keeper = storage.New(db, storage.Options{Server: f.Pools.Server, Zones: f.zones.Clusters, Policy: policy,
		Contents: f.Disks.Contents, Freeze: f.Guests.Freeze})
	f.Control = control.New(db, control.Options{Removed: f.Rescuer.Wake, Wake: f.wakeControl,
		Blockers: blockers, Policy: policy, PublicRange: cfg.PublicRange})
	f.Balancing = balancing.New(db, cfg.Site, f.Rescuer)
	f.Functions = &balancing.Functions{DB: db, Invoke: f.functions.http.InvokeTarget}
	f.locator, f.migrator = &orphan.Locator{Manager: f.newOrphans()}, f.newMigrator()
	f.Sender = deliver.New(db, deliver.Options{Site: cfg.Site, Started: f.Control.Started, Fencing: f.Rescuer.Wake,
		OtherAPIs: f.Hosts.OtherAPIs, Balancing: f.Balancing, Silence: f.Rescuer.Silence, Ready: f.locator.Ready})
	f.locator.Connected, f.locator.Located = f.Sender.Subscribed, f.Sender.Wake
	f.collector = monitoring.New(db, f.Telemetry, f.Series, f.Guests.Minute)
}

func (f *FrontEnd) buildAdmin(types *cloud.Types, policy place.Policy) {
	db, cfg, objects, databases := f.db, f.cfg, f.objects, []*traffic.DB{f.Messages, f.Telemetry}
	f.databases = f.newDatabaseMover()
	f.restorer = &recovery.Restorer{DB: db, Objects: objects.Store, Dir: cfg.Dir, Zones: f.zones.Names,
		BucketSettings: objects.RestoredSettings, RevivedSettings: s3.Revived, AddImageFile: f.Disks.Images.Restore,
		Databases: databases, Suspended: f.gate.ReadSuspensions}
	f.restores = recovery.NewTenants(f.restorer, cfg.FullBackup.ForTenants(), f.gate.Trail)
	f.admin = &admin.Server{
		DB: db, Site: cfg.Site, CABundle: f.Sockets.CABundle, Services: f.services, Types: types, Policy: policy,
		PowerSave: policy.Name() == "powersave", SLA: cfg.SLA, Prices: f.Books.Prices, Doctor: f.opt.Doctor,
		Deletions: f.deletions, CheckDeletion: f.checkDeletion, CheckSiteRange: plan.CheckSiteRange,
		Traffic: databases, Series: f.Series, Databases: f.databases, Metrics: Metrics(db.Troubles(), f.gauges),

		Zones: f.zones.Names, Clusters: f.zones.Clusters, ChangeZones: f.zones.Change,
		Console: f.Guests.Console, Load: f.Guests.NodeLoad,
		Trail: f.gate.Trail, Suspended: f.gate.ReadSuspensions, NoteKeyUse: f.gate.WriteKeyUses,
		AcceptPool: f.Pools.AcceptPool, LogLags: func() map[string]time.Duration { return f.backups.Log.Lags() },
		Pools:  admin.VolumePools{List: f.keeper.Pools, Space: f.Pools.Space, Wake: f.keeper.WakeMoves},
		Import: f.Disks.Images.Add, CheckContent: f.Disks.ContentCheck(),
		Repair: f.Disks.NewRepairer().Repair,
		Backup: admin.BackupHandler(f.backups), LastBackup: f.backups.Last, RestoreItem: f.restorer.Restore,
		Hosts: f.Hosts.Admin(), FrontEnds: f.Hosts.FrontEnds(), Authorities: f.Hosts.Authorities(),
		SinglePoints: f.Hosts.SinglePoints, Drained: f.Rescuer.Wake, PreviewDrain: f.Rescuer.PreviewDrain,
		Orphans: f.opt.Orphans, CloudOrphans: f.locator.Manager, Migrate: f.migrator.Migrate,
		CountBuckets: func(account string) int { return len(objects.Store.Buckets(account)) },
		ObjectLocks:  objects.Store, ObjectUse: objects.Store.UseOf, Simulated: f.opt.Simulated,
	}
	f.tester = selfcheck.New(selfcheck.Options{Admin: f.admin, API: f.api, Attach: f.Guests.Attach, Dir: cfg.Dir,
		Guests: f.functions.guests})
	f.admin.SelfTest, f.admin.DiagnoseAgent = f.tester.Run, f.agents.Diagnose
}

func (f *FrontEnd) buildWebConsole() {
	address, hostKey := f.SerialSSH()
	f.web = web.New(web.Options{DB: f.db, Config: f.cfg, CABundle: f.Sockets.CABundle, API: f.api, Admin: f.admin,
		Gate: f.gate, Series: f.Series, AccessLogs: f.AccessLogs, Restores: f.restores, Objects: f.objects.Store,
		Connect: f.streams, Agents: f.agents, SSHAddress: address, SSHHostKey: hostKey,
		Shared: f.opt.Group != nil, Simulated: f.opt.Clock != nil, Guests: f.functions.guests,
		Alias: f.opt.Development.Alias, AliasOf: f.opt.Development.AliasOf})
}
