package frontend

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"eucad/api/admin"
	"eucad/api/ec2/action"
	"eucad/api/kms"
	"eucad/api/s3"
	"eucad/api/service"
	"eucad/api/ssm/managed"
	"eucad/net/fabric"
	"eucad/roles/config"
	"eucad/roles/frontend/accesslog"
	"eucad/roles/frontend/balancing"
	"eucad/roles/frontend/control"
	"eucad/roles/frontend/database"
	"eucad/roles/frontend/deliver"
	"eucad/roles/frontend/flowlog"
	"eucad/roles/frontend/monitoring"
	"eucad/roles/frontend/orphan"
	"eucad/roles/frontend/periodic"
	"eucad/roles/frontend/recovery"
	"eucad/roles/frontend/recycle"
	"eucad/roles/frontend/rescue"
	"eucad/roles/frontend/runner"
	"eucad/roles/frontend/selfcheck"
	"eucad/roles/frontend/storage"
	"eucad/roles/loop"
	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/backup"
	"eucad/store/base/file"
	"eucad/store/base/textfile"
	"eucad/store/cloud"
	"eucad/store/cloud/authority"
	"eucad/store/cloud/place"
	"eucad/store/module/deletion"
	"eucad/store/module/ec2"
	"eucad/store/module/series"
	"eucad/store/object"
	"eucad/store/schema"
	"eucad/store/traffic"
)

// Open builds the front end and claims the API's address; Run then serves. Production, the
// simulator and all tests get the same parts in the same order: the stores, authentication,
// the services and the controllers.
func Open(ctx context.Context, cfg config.Config, opt Options) (_ *FrontEnd, err error) {
	if err := opt.check(); err != nil {
		return nil, err
	}
	types, err := loadTypes(cfg.TypesFile)
	if err != nil {
		return nil, err
	}
	for _, t := range opt.Development.Types {
		types.Add(t)
	}
	policy, err := place.Find(cfg.Policy)
	if err != nil {
		return nil, err
	}
	if err := file.MakeDir(filepath.Join(cfg.Dir, "images"), 0o711); err != nil {
		return nil, err
	}
	if err := backup.Finish(cfg.Dir); err != nil {
		return nil, err
	}
	if err := authority.Upgrade(cfg.Dir); err != nil {
		return nil, err
	}
	if opt.Term != nil {
		if err := database.RefuseEmpty(ctx, cfg.Dir, opt.Term.Database()); err != nil {
			return nil, err
		}
	}

	var opened []func() error // closed in reverse order if a later step fails
	defer func() {
		if err != nil {
			for _, undo := range slices.Backward(opened) {
				err = errors.Join(err, undo())
			}
		}
	}()
	f := &FrontEnd{cfg: cfg, opt: opt}
	opened = append(opened, f.hangUp)
	if !opt.Silent {
		if err := f.listen(ctx); err != nil {
			return nil, err
		}
	}
	f.db, err = schema.Open(filepath.Join(cfg.Dir, StoreFile), store.WithClock(opt.Clock), store.WithPostgres(opt.Term),
		store.WithCapture(cfg.BackupEvery > 0))
	if err != nil {
		return nil, err
	}
	opened = append(opened, f.db.Close)
	recordRegion, err := f.checkRegion(ctx)
	if err != nil {
		return nil, err
	}
	if err := f.publish(ctx, cfg); err != nil {
		return nil, err
	}
	if !opt.Silent && cfg.SerialSSH != "" {
		if err := f.openSerialSSH(ctx); err != nil {
			return nil, err
		}
	}
	objectStore, err := openObjectStore(ctx, f.cfg, f.db, opt.Term)
	if err != nil {
		return nil, err
	}
	opened = append(opened, objectStore.Close)
	if err := f.openTraffic(ctx, objectStore); err != nil {
		return nil, err
	}
	opened = append(opened, f.Messages.Close, f.Telemetry.Close)
	if err := f.build(ctx, objectStore, types, policy); err != nil {
		return nil, err
	}
	if cfg.Database != "" {
		if err := cfg.RecordDatabase(); err != nil { // a full disk must not prevent a takeover
			slog.Warn("cannot record the database in the state directory, where eucad backup and check look", "err", err)
		}
	}
	if opt.Listeners != nil {
		opt.Listeners.useCertificates(f)
	}
	if err := recordRegion(); err != nil { // a full disk must not prevent a start
		slog.Warn("cannot record the region; the next start tries again", "err", err)
	}
	return f, nil
}

// check returns an error that names the required options that are missing.
func (o *Options) check() error {
	var missing []string
	for name, absent := range map[string]bool{
		"Name": o.Name == "", "Version": o.Version == "",
		"Import": o.Import == nil, "OpenImage": o.OpenImage == nil, "ImagePath": o.ImagePath == nil,
		"IsBase":     o.Guests != nil && o.IsBase == nil, // or base images of local guests would be collected
		"LocalDisks": o.Guests != nil && o.LocalDisks == nil,
	} {
		if absent {
			missing = append(missing, name)
		}
	}
	if len(missing) == 0 {
		return nil
	}
	slices.Sort(missing)
	return fmt.Errorf("build the front end: missing %s", strings.Join(missing, ", "))
}

// listen claims the API's address, and derives the endpoint from it unless one is configured.
func (f *FrontEnd) listen(ctx context.Context) (err error) {
	if f.listener, err = f.claim(f.cfg.Listen, func(l *Listeners) net.Listener { return l.api }); err != nil {
		return fmt.Errorf("listen for the API: %w", err)
	}
	if f.tls, f.bundle, err = f.certificates(f.listener.Addr()); err != nil {
		return err
	}
	if f.cfg.Endpoint == "" {
		f.cfg.Endpoint = endpoint(f.listener.Addr(), f.tls != nil)
	}
	f.cfg.Site.API = apiAddr(ctx, f.cfg.Endpoint, f.cfg.PeerListen)
	return f.listenForConsole()
}

// build makes everything above the stores. Each part is a local variable until the end, so
// that using one before it is made does not compile. Of f it uses only the settings, the
// store, and the routes to zones and hosts.
func (f *FrontEnd) build(
	ctx context.Context, objectStore *object.Store, types *cloud.Types, policy place.Policy,
) error {
	db, cfg := f.db, f.cfg
	ec2.WatchPolicy(db, policy)
	var pageKey string
	err := db.Write(ctx, func(tx store.Tx) (err error) {
		if pageKey, err = setting(ctx, tx, "page-key", newPageKey); err != nil {
			return err
		}
		if f.opt.Group != nil { // hosts then refuse the plans of earlier leaders
			if err := tx.RaiseEpoch(ctx); err != nil {
				return err
			}
		}
		if err := followDomain(ctx, tx, cfg.Site); err != nil {
			return err
		}
		return f.firstAccount(ctx, tx)
	})
	if err != nil {
		return err
	}
	cfg.AWSZoneIDs = f.cfg.AWSZoneIDs // which firstAccount has read
	deletions := deletion.Watch(ctx, db)
	f.images = newImageFiles(filepath.Join(cfg.Dir, "images"), objectStore, f.opt, db.Troubles())
	contents := &contents{Disks: objectStore.Disks(), db: db, open: f.opt.OpenImage, files: f.images,
		images: map[string]Image{}, shares: f.newShares(objectStore), clusterOf: f.clusterOf}

	// Authentication, and what else every call passes through.
	books := newBooks(db, objectStore, cfg, types, f.zones)
	calls, err := openCalls(ctx, db, cfg, books, objectStore.Folder("audit"), f.opt.Term != nil)
	if err != nil {
		return err
	}
	gate := newGate(db, calls.authorizer.directory)
	f.opt.Development.adapt(gate.verifier)
	calls.faults = f.opt.Development.Faults

	// Services.
	f.Series = series.New(f.Telemetry, db, books.count)
	objects := newObjects(db, cfg, objectStore, contents, gate, calls)
	f.AccessLogs = accesslog.New(db, &objects.Server)
	repair := storage.Repair{DB: db, Contents: contents, Disks: contents.Disks, Trail: calls.trail}
	wakeControl := make(loop.Signal, 1)
	signers := stackGuests{f, gate}
	api := &service.Handler{Verify: signers.verify, Look: signers.look, Admit: calls.admit, Done: calls.done,
		Identify: gate.noting(calls.authorizer.identify), PageKey: []byte(pageKey), Healthy: f.healthy, Budget: newBudget()}
	deps := service.Deps{DB: db, Site: cfg.Site, Directory: calls.authorizer.directory, Client: api,
		Keys: kms.NewKeys(cfg.Site.Region), Budget: api.Budget}
	flowLogs := flowlog.New(deps, filepath.Join(cfg.Dir, "flow-logs"), objects.DeliverFlowLog)
	streams := f.newConnect(gate, calls)
	agents := managed.New(managed.Options{Deps: deps, Series: f.Series, Trail: calls.trail, Count: books.count,
		RelayAddress: fabric.APIRelay})
	outside, err := f.outside()
	if err != nil {
		return err
	}
	services := newServices(deps, serviceParts{
		ec2: &action.Env{DB: db, Guests: f, BucketOwner: objects.bucketOwner, AcceptsFlowLog: objects.AcceptsFlowLog,
			CheckObjectAccess: objects.CheckAccess,
			Cfg:               action.Config{Site: cfg.Site, Zones: f.zones, Types: types, Policy: policy}},
		ec2Loops: []service.Loop{
			{Name: "flow logs", Every: f.flowLogInterval(), Do: flowLogs.Finish},
			{Name: "images", Every: collectEvery, RealTime: true, Do: f.imageCollector()},
			{Name: "snapshot repair", Every: time.Hour, RealTime: true, Do: repair.Run},
		},
		s3: &objects.Server, emptied: wakeControl.Wake, contents: contents, connect: streams, checkLogs: f.AccessLogs.Check,
		outside: outside, count: books.count, managed: agents, clusters: f.clusters,
		prices: books.prices, usage: service.Loop{Name: "usage", Every: bookEvery, Do: books.pass},
		messages: f.Messages, telemetry: f.Telemetry, series: f.Series, calls: calls.events,
	})
	services[0].Files = map[string]http.HandlerFunc{IdentityCertificatePath: f.serveIdentityCertificate} // EC2
	api.Add(services...)
	var blockers []control.Blocker
	for _, s := range services {
		blockers = append(blockers, s.Blockers...)
	}
	for _, k := range f.upkeep {
		blockers = append(blockers, k.Blocker)
	}

	// Controllers.
	rescuer := rescue.New(db, rescue.Options{Policy: policy, Fencer: fencer{f}, Load: f.nodeLoad})
	f.pools = storage.NewPools(db, f.volumeServer)
	keeper := storage.New(db, storage.Options{Server: f.volumes, Zones: f.clusters, Policy: policy, Contents: contents,
		Freeze: f.Freeze})
	controller := control.New(db, control.Options{Removed: rescuer.Wake, Wake: wakeControl,
		Blockers: blockers, Policy: policy, PublicRange: cfg.PublicRange})
	balancers := balancing.New(db, cfg.Site, rescuer)
	orphans, migrator := f.newOrphans(objectStore), f.newMigrator()
	locator := &orphan.Locator{Manager: orphans}
	sender := deliver.New(db, deliver.Options{Site: cfg.Site, Started: controller.Started, Fencing: rescuer.Wake,
		OtherAPIs: f.otherAPIs, Balancing: balancers, Silence: rescuer.Silence, Ready: locator.Ready})
	locator.Connected, locator.Located = sender.Subscribed, sender.Wake
	mover := newMover(db, cfg.Dir, objects, f.images, f.opt)

	if cfg.PeerListen != "" {
		if err := f.openPeers(ctx); err != nil {
			return err
		}
	}
	databases := newDatabaseMover(f)
	backups := &backupSchedule{FrontEnd: f, support: newBackupSupport(db, objectStore, f.checkSnapshotRoom)}
	f.backups = &recordBackups{FrontEnd: f}
	f.log = backup.NewLogger(backup.LogOptions{Dir: cfg.Dir, Target: cfg.FullBackup.To, Store: db, Index: objectStore,
		BackUp: f.backups.backUpNow})
	restorer := &recovery.Restorer{DB: db, Objects: objectStore, Dir: cfg.Dir, Zones: f.zones,
		BucketSettings: objects.RestoredSettings, RevivedSettings: s3.Revived, AddImageFile: f.images.restore,
		Databases: []*traffic.DB{f.Messages, f.Telemetry}, Suspended: calls.suspended.read}
	f.restores = recovery.NewTenants(restorer, cfg.FullBackup.ForTenants(), calls.trail)
	f.admin = &admin.Server{
		Pools: admin.VolumePools{List: keeper.Pools, Space: f.poolSpace, Wake: keeper.WakeMoves},

		DB: db, Site: cfg.Site, Zones: f.zones, CABundle: f.bundle, AcceptPool: f.acceptPool, Services: services,
		Deletions: deletions, Authorities: &authorities{f: f}, CheckSiteRange: plan.CheckSiteRange,
		Import: f.images.add, Orphans: f.opt.Orphans, Hosts: f.Hosts(), FrontEnds: frontEnds{f},
		PowerSave: policy.Name() == "powersave", Drained: rescuer.Wake, CheckDeletion: f.checkDeletion,
		Types: types, Prices: books.prices, Trail: calls.trail, Console: f.Console, Suspended: calls.suspended.read,
		SLA: cfg.SLA, Metrics: Metrics(db.Troubles(), f.gauges), NoteKeyUse: gate.write,
		Doctor: f.opt.Doctor, LastBackup: f.lastBackup, StateSpace: f.stateSpace, VolumeSpace: f.volumeSpace,
		SinglePoints: f.singlePoints, Databases: databases, CloudOrphans: orphans, Migrate: migrator.Migrate,
		RestoreItem: restorer.Restore, Policy: policy, Load: f.nodeLoad, Traffic: []*traffic.DB{f.Messages, f.Telemetry},
		Clusters: f.clusters, ChangeZones: f.changeZones, Series: f.Series, PreviewDrain: rescuer.PreviewDrain,
		Repair:       f.newRepairer(objectStore).Repair,
		CheckContent: f.checkContent(objectStore), Backup: admin.BackupHandler(backups.support),
		CountBuckets: func(account string) int { return len(objectStore.Buckets(account)) },
	}
	tester := selfcheck.New(selfcheck.Options{Admin: f.admin, API: api, Attach: f.Attach, Dir: cfg.Dir})
	f.admin.SelfTest, f.admin.DiagnoseAgent = tester.Run, agents.Diagnose
	f.api, f.services, f.objects, f.calls, f.streams = api, services, objects, calls, streams
	f.Control, f.Sender, f.Rescuer, f.FlowLogs, f.Balancing = controller, sender, rescuer, flowLogs, balancers
	f.tasks = []func(context.Context) error{
		controller.Run, sender.Run, rescuer.Run, keeper.Run, f.pools.Run, mover.Run, calls.trail.Run, gate.run,
		func(ctx context.Context) error { return objects.endpoints.run(ctx, f.whileLeading) },
		orphans.Reconcile, rescuer.Consolidate, f.admin.RunCheckups, streams.Run, f.syncImages, f.syncTrail,
		databases.run, restorer.Clean, backups.run, deletions.Run, balancers.Run, tester.Clean, agents.Run, locator.Run,
		loop.New(db.Clock(), db.Troubles(), "closed accounts", time.Hour, f.admin.DeleteClosedAccounts).Run,
	}
	f.tasks = append(f.tasks, func(ctx context.Context) error {
		return runner.Run(ctx, runner.Services(deps, services...)...)
	})
	for _, k := range f.upkeep {
		f.tasks = append(f.tasks, func(ctx context.Context) error { return k.Run(ctx, wakeControl.Wake) })
	}
	f.tasks = append(f.tasks, monitoring.New(db, f.Telemetry, f.Series, f.Minute).Run)
	f.tasks = append(f.tasks, periodic.New(db, f.Series, objectStore, books.prices).Run)
	f.tasks = append(f.tasks, recycle.New(db, f.binStorage()).Run, contents.shares.Run, calls.suspended.follow)
	f.tasks = append(f.tasks, migrator.Run, f.restores.Run)
	if f.opt.Group != nil {
		f.tasks = append(f.tasks, f.followGroup)
	}
	if s := f.ssh; s != nil {
		f.tasks = append(f.tasks, func(ctx context.Context) error { return streams.ServeSSH(ctx, s.listener, s.hostKey) })
	}
	f.buildWebConsole(api, gate, agents)
	return nil
}

// newPageKey returns a key that authenticates pagination tokens.
func newPageKey() string {
	var b [32]byte
	rand.Read(b[:])
	return hex.EncodeToString(b[:])
}

// loadTypes returns EC2's instance types and those of the site's file, if it has one.
func loadTypes(file string) (*cloud.Types, error) {
	if file == "" {
		return cloud.NewTypes(), nil
	}
	f, err := textfile.Read(file)
	if err != nil {
		return nil, fmt.Errorf("--types: %w", err)
	}
	types, err := cloud.LoadTypes(f)
	if err != nil {
		return nil, fmt.Errorf("--types: %w", err)
	}
	return types, nil
}

// firstAccount makes the account "admin" in an empty store, and gives every
// default VPC a subnet in each zone there is now.
func (f *FrontEnd) firstAccount(ctx context.Context, tx store.Tx) error {
	none, err := store.Accounts.None(ctx, tx)
	if err != nil {
		return err
	}
	if none || !f.cfg.Defaulted.AWSNames {
		if err := ec2.SetDefaultAWSNames(ctx, tx, f.cfg.AWSNames); err != nil {
			return err
		}
	}
	if err := f.openZones(ctx, tx, none); err != nil {
		return err
	}
	if err := f.checkCloudRange(ctx, tx.Rx); err != nil {
		return err
	}
	if seed := f.opt.Development.Seed; none && seed != nil {
		return seed(ctx, tx)
	}
	if none {
		a, _, _, err := admin.AddAccount(ctx, tx, "admin", f.zones())
		a.Limits.Unlimited = true // it is the operator's own
		return errors.Join(err, store.Accounts.Put(ctx, tx, a))
	}
	return f.addSubnets(ctx, tx)
}
