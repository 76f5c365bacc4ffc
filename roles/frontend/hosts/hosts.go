// Package hosts is the front end's side of the cloud's other hosts: nodes, heads and further front ends. It lets them
// join and removes them, keeps their rows, serves their requests behind checks of their roles, and reaches them.
package hosts

import (
	"context"
	"net/http"
	"time"

	"eucad/roles/config"
	"eucad/roles/frontend/accesslog"
	"eucad/roles/frontend/balancing"
	"eucad/roles/frontend/control"
	"eucad/roles/frontend/deliver"
	"eucad/roles/frontend/disks"
	"eucad/roles/frontend/endpoint"
	"eucad/roles/frontend/flowlog"
	"eucad/roles/frontend/guests"
	"eucad/roles/frontend/meter"
	"eucad/roles/frontend/pools"
	"eucad/roles/frontend/rescue"
	"eucad/roles/frontend/runner"
	"eucad/roles/frontend/zones"
	"eucad/roles/peer/volume"
	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/backup"
	"eucad/store/sql/postgres"
)

// A Head grants the leases of a zone's nodes; see cluster.Leases.
type Head interface {
	Grant(node string, r plan.GrantRequest) (plan.Grant, error)
	Fence(ctx context.Context, f plan.Fence) (time.Duration, error)

	// Volumes returns the zone's volume server, nil for none.
	Volumes() volume.Server
}

// Self describes this process as one of the cloud's hosts.
type Self struct {
	Name    string // of this host
	Version string // of eucad, which other hosts are told
	Group   Group  // the election that this front end has won; nil: it is the cloud's only one

	// Head returns the head of a zone that this process plays too, or nil; it is nil itself when there is none.
	Head func(zone string) Head

	Moves     http.Handler // takes guests that come to this host from others; nil for one without guests
	Forwarded http.Handler // serves plan.ForwardPath, by which the other members of the Group pass calls on
}

// Options are what Hosts use.
type Options struct {
	Self
	DB       *store.DB
	Config   config.Config
	OwnZones []string
	Term     *postgres.Term

	Zones     *zones.Zones
	Books     *meter.Books
	Guests    *guests.Guests
	Endpoints *endpoint.Server
	Pools     *pools.Pools
	Disks     *disks.Disks
	Log       *backup.Logger
}

// Controllers take what hosts report, and send them their plans.
type Controllers struct {
	Control    *control.Control
	Sender     *deliver.Sender
	Rescuer    *rescue.Rescuer
	Balancing  *balancing.Controller
	Functions  *balancing.Functions
	FlowLogs   *flowlog.Writer
	AccessLogs *accesslog.Writer // of load balancers
}

// Hosts are the hosts of a cloud, including this one.
type Hosts struct {
	Options
	Controllers
	Peers *Peers // nil: the cloud has no other hosts
}

// New returns the hosts of a cloud. The controllers need them, and so are passed to Open.
func New(o Options) *Hosts { return &Hosts{Options: o} }

// Open listens for other hosts, if the cloud may have any.
func (hs *Hosts) Open(ctx context.Context, c Controllers) error {
	hs.Controllers = c
	if hs.Config.PeerListen == "" {
		return nil
	}
	return hs.openPeers(ctx)
}

// HasPeers reports whether the cloud may have other hosts.
func (hs *Hosts) HasPeers() bool { return hs.Peers != nil }

// Tasks returns the background work, except for Gossip.
func (hs *Hosts) Tasks() (tasks []runner.Task) {
	if hs.Peers != nil {
		tasks = append(tasks, runner.Task{Name: "peers", Run: hs.Peers.run})
	}
	if hs.Group != nil {
		tasks = append(tasks, runner.Task{Name: "front ends", Run: hs.followGroup})
	}
	return tasks
}

// Gossip gossips until ctx ends. A member of a Group calls it beside the tasks, so that a handover need not wait for
// gossip's goodbye. It does not use the store.
func (hs *Hosts) Gossip(ctx context.Context) error {
	if hs.Peers == nil {
		return nil
	}
	return hs.Peers.pools.Run(ctx)
}

// Close stops listening.
func (hs *Hosts) Close() {
	if hs.Peers != nil {
		hs.Peers.listener.Close() // its server may have closed it already
	}
}
