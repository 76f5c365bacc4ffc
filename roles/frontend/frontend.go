// Package frontend assembles the front end, which serves the APIs, owns the store and decides.
//
// This package only opens the stores, connects the parts (build.go), lists the services (services.go) and runs their
// tasks (run.go). Each part is a folder, and may import only those before it: runner, zones, meter, guests, gate,
// listen, endpoint, pools, disks, backups, hosts and web. The other folders are controllers and their helpers, except
// for lead, which runs a front end for each term as the leader.
package frontend

import (
	"context"
	"errors"
	"net/http"

	"golang.org/x/crypto/ssh"

	"eucad/api/admin"
	"eucad/api/connect"
	rdscontrol "eucad/api/rds/control"
	"eucad/api/service"
	"eucad/api/ssm/managed"
	"eucad/roles/config"
	"eucad/roles/frontend/backups"
	"eucad/roles/frontend/capacity"
	"eucad/roles/frontend/disks"
	"eucad/roles/frontend/endpoint"
	"eucad/roles/frontend/gate"
	"eucad/roles/frontend/guests"
	"eucad/roles/frontend/hosts"
	"eucad/roles/frontend/listen"
	"eucad/roles/frontend/localdisk"
	"eucad/roles/frontend/meter"
	"eucad/roles/frontend/monitoring"
	"eucad/roles/frontend/notify"
	"eucad/roles/frontend/orphan"
	"eucad/roles/frontend/pools"
	"eucad/roles/frontend/recovery"
	"eucad/roles/frontend/selfcheck"
	"eucad/roles/frontend/storage"
	"eucad/roles/frontend/upkeep"
	"eucad/roles/frontend/web"
	"eucad/roles/frontend/zones"
	"eucad/roles/loop"
	"eucad/roles/peer/volume"
	"eucad/store"
	"eucad/store/backup"
	"eucad/store/base/clock"
	"eucad/store/base/metric"
	"eucad/store/module/deletion"
	"eucad/store/module/series"
	"eucad/store/sql/postgres"
	"eucad/store/traffic"
)

// Options are what a FrontEnd works with beside the settings of its process.
type Options struct {
	hosts.Self
	listen.Sources
	disks.ImageDir

	Zones []string // that there are from the first start on, in order; clusters that join bring theirs

	// Clock is what the cloud goes by; nil: clock.System. What has to do with the
	// world outside does not: requests' signatures, certificates, files, sockets.
	Clock clock.Clock

	// Term is this front end's term as the leader of a cloud in PostgreSQL; nil for a cloud in SQLite.
	Term *postgres.Term

	// VolumeServer returns the server of a shared pool on a simulated host. It is nil in a real cloud.
	VolumeServer func(host string) (volume.Server, error)

	Simulated bool // its hosts are

	// Development adapts the front end to eucad sim. No setting of a real cloud leads to it.
	Development Development

	// Guests are those of this process, guests.ErrNotHere for others; nil when it has none.
	Guests guests.Local

	Gauges func(metric.Set) // of this host's node; nil for none

	Orphans orphan.OwnHost // of this host; nil for one without guests

	// Doctor checks this host, as eucad doctor does. It is nil on a simulated one.
	Doctor func(context.Context) []admin.Finding

	// LocalDisks returns the disks of a node that runs in this process, and nil for any other
	// node. It is nil on a host without guests.
	LocalDisks func(node string) localdisk.Node
}

// A FrontEnd is the API side of a cloud.
type FrontEnd struct {
	cfg config.Config
	opt Options

	// The stores.
	db                  *store.DB
	objects             *objects
	Messages, Telemetry *traffic.DB
	Series              *series.Store
	upkeep              []*upkeep.Keeper

	// The parts.
	Sockets   *listen.Sockets
	zones     *zones.Zones
	Books     *meter.Books
	Guests    *guests.Guests
	gate      *gate.Gate
	Endpoints *endpoint.Server
	Pools     *pools.Pools
	Disks     *disks.Disks
	backups   *backups.Backups
	Hosts     *hosts.Hosts
	web       *web.Console

	// The services.
	api      *service.Handler
	deps     service.Deps
	services []service.Service
	streams  *connect.Server
	hostKey  ssh.Signer // nil without --serial-ssh
	agents   *managed.Server

	functions functions
	rds       *rdscontrol.Manager

	// The controllers.
	hosts.Controllers
	wakeControl loop.Signal
	deletions   *deletion.Watcher
	keeper      *storage.Keeper
	locator     *orphan.Locator
	migrator    *localdisk.Migrator
	collector   *monitoring.Collector

	// What the operator calls.
	admin     *admin.Server
	databases *databaseMover
	restorer  *recovery.Restorer
	restores  *recovery.Tenants
	tester    *selfcheck.Tester
	capacity  *capacity.Monitor
	notifier  *notify.Notifier
}

// StoreFile is the name of the store in the directory of its front end.
const StoreFile = backup.StoreFile

// API returns what answers requests.
func (f *FrontEnd) API() http.Handler { return f.api }

// Endpoint returns the handler of the API's address, which also serves function URLs.
func (f *FrontEnd) Endpoint() http.Handler { return f.functions.http.Route(f.api) }

// WebConsole returns the handler of the web console.
func (f *FrontEnd) WebConsole() http.Handler { return f.web.Handler }

// Admin returns the handler of the admin socket.
func (f *FrontEnd) Admin() http.Handler { return hosts.AwaitingHosts(f.admin.Handler()) }

// DB returns the store.
func (f *FrontEnd) DB() *store.DB { return f.db }

// Close closes the store. It is called once, after Run.
func (f *FrontEnd) Close() error {
	f.hangUp()
	f.Disks.Images.Close()
	return errors.Join(f.Messages.Close(), f.Telemetry.Close(), f.objects.Store.Close(), f.db.Close())
}

func (f *FrontEnd) hangUp() error {
	if f.Hosts != nil {
		f.Hosts.Close()
	}
	return f.Sockets.Close()
}
