package frontend

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"

	"eucad/api/admin"
	"eucad/roles/config"
	"eucad/roles/frontend/database"
	"eucad/roles/frontend/hosts"
	"eucad/roles/frontend/listen"
	"eucad/roles/frontend/member"
	"eucad/roles/frontend/upkeep"
	"eucad/roles/frontend/zones"
	"eucad/store"
	"eucad/store/backup"
	"eucad/store/base/file"
	"eucad/store/base/textfile"
	"eucad/store/cloud"
	"eucad/store/cloud/authority"
	"eucad/store/cloud/place"
	"eucad/store/cloud/sla"
	"eucad/store/cloud/usage"
	"eucad/store/module/ec2"
	"eucad/store/object"
	"eucad/store/schema"
	"eucad/store/sql/postgres"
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
	if err := prepareDir(ctx, cfg.Dir, opt.Term); err != nil {
		return nil, err
	}

	var opened []func() error // closed in reverse order if a later step fails
	defer func() {
		if err != nil {
			for _, undo := range slices.Backward(opened) {
				err = errors.Join(err, undo())
			}
		}
	}()
	sockets, err := listen.Open(ctx, cfg, opt.Sources)
	if err != nil {
		return nil, err
	}
	f := &FrontEnd{cfg: sockets.Config, opt: opt, Sockets: sockets}
	opened = append(opened, f.hangUp)
	f.db, err = schema.Open(filepath.Join(cfg.Dir, StoreFile), store.WithClock(opt.Clock), store.WithPostgres(opt.Term),
		store.WithCapture(cfg.BackupEvery > 0))
	if err != nil {
		return nil, err
	}
	opened = append(opened, f.db.Close)
	sockets.Troubles, f.zones = f.db.Troubles(), zones.New(f.db, f.cfg, opt.Zones)
	recordRegion, err := f.zones.CheckRegion(ctx, opt.Name)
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
		opt.Listeners.UseCertificates(sockets)
	}
	if err := recordRegion(); err != nil { // a full disk must not prevent a start
		slog.Warn("cannot record the region; the next start tries again", "err", err)
	}
	return f, nil
}

// prepareDir completes a restore or an upgrade of the state directory.
func prepareDir(ctx context.Context, dir string, term *postgres.Term) error {
	if err := file.MakeDir(filepath.Join(dir, "images"), 0o711); err != nil {
		return err
	}
	if err := backup.Finish(dir); err != nil {
		return err
	}
	if err := authority.Upgrade(dir); err != nil || term == nil {
		return err
	}
	return database.RefuseEmpty(ctx, dir, term.Database())
}

// prepareStore makes the first writes of a start, and returns the key of pagination tokens.
func (f *FrontEnd) prepareStore(ctx context.Context) (pageKey string, _ error) {
	err := f.db.Write(ctx, func(tx store.Tx) (err error) {
		if pageKey, err = zones.EnsureSetting(ctx, tx, "page-key", newPageKey); err != nil {
			return err
		}
		if f.opt.Group != nil { // hosts then refuse the plans of earlier leaders
			if err := tx.RaiseEpoch(ctx); err != nil {
				return err
			}
		}
		if err := zones.FollowDomain(ctx, tx, f.cfg.Site); err != nil {
			return err
		}
		return f.firstAccount(ctx, tx)
	})
	return pageKey, err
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
	f.cfg.AWSZoneIDs, err = f.zones.Open(ctx, tx, none)
	if err != nil {
		return err
	}
	if err := hosts.CheckCloudRange(ctx, tx.Rx, f.cfg); err != nil {
		return err
	}
	if seed := f.opt.Development.Seed; none && seed != nil {
		return seed(ctx, tx)
	}
	if none {
		a, _, _, err := admin.AddAccount(ctx, tx, "admin", f.zones.Names())
		a.Limits.Unlimited = true // it is the operator's own
		return errors.Join(err, store.Accounts.Put(ctx, tx, a))
	}
	return f.zones.AddSubnets(ctx, tx)
}

// publish stores what the front ends of a cloud with a database share. Unlike f.cfg, given has no endpoint that
// was derived from this host's address.
func (f *FrontEnd) publish(ctx context.Context, given config.Config) error {
	if f.opt.Term == nil {
		return nil
	}
	return f.db.Write(ctx, func(tx store.Tx) error { return member.Publish(ctx, tx, given, f.opt.Name) })
}

// openTraffic opens the databases of messages and telemetry.
func (f *FrontEnd) openTraffic(ctx context.Context, objects *object.Store) error {
	messages, err := upkeep.Open(ctx, schema.Messages(), f.cfg, f.opt.Term, f.db, objects)
	if err != nil {
		return err
	}
	telemetry, err := upkeep.Open(ctx, schema.Telemetry(), f.cfg, f.opt.Term, f.db, objects)
	if err != nil {
		return err
	}
	f.Messages, f.Telemetry, f.upkeep = messages.DB, telemetry.DB, []*upkeep.Keeper{messages, telemetry}
	return nil
}

// CheckFiles reads the operator's files as a front end does, and returns the errors of those that it would refuse.
func CheckFiles(c config.Config) (refused []error) {
	check := func(_ any, err error) {
		if err != nil {
			refused = append(refused, err)
		}
	}
	check(loadTypes(c.TypesFile))
	check(place.Find(c.Policy))
	check(usage.LoadPrices(c.Prices))
	check(sla.LoadTargets(c.SLA))
	if c.API.TLSCert != "" {
		check(listen.LoadKeyPair(c.API.TLSCert, c.API.TLSKey))
	}
	return refused
}
