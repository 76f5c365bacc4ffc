// Package redundancy lists a cloud's single points of failure for eucad doctor --cloud.
//
// A site may choose to have some, so they are notes. A finding fails only if acknowledged writes
// are at risk in a cloud on PostgreSQL, or if something redundant has stopped working.
package redundancy

import (
	"fmt"
	"net/netip"
	"net/url"
	"slices"

	"eucad/api/admin"
	"eucad/store/block"
	"eucad/store/cloud"
	"eucad/store/cloud/place"
	"eucad/store/module/ec2"
	"eucad/store/sql/postgres"
)

// A Cloud is what the findings are derived from.
type Cloud struct {
	FrontEnds []admin.FrontEnd
	Endpoint  string // the API's URL
	Objects   string // the external S3 backend; "" for the front end's directory

	Database    *postgres.Replication // nil for SQLite
	DatabaseErr error

	Ceph    *block.Replication // nil if this front end has no --volumes rbd:POOL
	CephErr error

	Zones        []cloud.Cluster
	Pools        []ec2.PoolSet
	Fleet        place.Fleet
	LocalVolumes int // on nodes' own disks, instance stores aside
}

const manual = "see docs/install/high-availability.md"

// Findings returns the single points of failure, or one finding that says that none was found.
func (c Cloud) Findings() []admin.Finding {
	found := slices.Concat(c.frontEnds(), c.database(), c.zones(), c.ceph(), c.capacity())
	if len(found) == 0 {
		found = append(found, admin.Finding{OK: true, What: "no single point of failure was found"})
	}
	if c.Objects == "" {
		return append(found, single("large objects and snapshots are on the front end's disk", "set --objects; "+manual))
	}
	return append(found, admin.Finding{OK: true, Note: true,
		What: "eucad cannot tell whether the S3 service of " + c.Objects + ", the switches and the power are redundant"})
}

// single returns the note on a single point of failure.
func single(what, fix string) admin.Finding {
	return admin.Finding{OK: true, Note: true, What: "single point of failure: " + what, Fix: fix}
}

func (c Cloud) frontEnds() (found []admin.Finding) {
	for _, f := range c.FrontEnds {
		found = append(found, f.Findings()...)
	}
	switch {
	case c.Database == nil:
		return append(found, single("the only front end keeps the cloud in SQLite on its own disk",
			"migrate to PostgreSQL and add front ends; "+manual))
	case !slices.ContainsFunc(c.FrontEnds, admin.FrontEnd.CanTakeOver):
		return append(found, single("no standby front end can take over", "add one; see docs/install/high-availability.md"))
	}
	if u, err := url.Parse(c.Endpoint); err == nil {
		for _, f := range c.FrontEnds {
			at, err := netip.ParseAddrPort(f.Address)
			if u.Hostname() == f.Name || err == nil && u.Hostname() == at.Addr().String() {
				found = append(found, single("the API's endpoint "+c.Endpoint+" names only the front end "+f.Name,
					"set --endpoint to a name that leads to every front end, or to a floating address"))
			}
		}
	}
	return found
}

func (c Cloud) database() (found []admin.Finding) {
	r := c.Database
	switch {
	case r == nil:
		return nil
	case c.DatabaseErr != nil:
		return []admin.Finding{{What: "cannot check the database's replication: " + c.DatabaseErr.Error()}}
	case !r.Synchronous || r.Standbys == 0:
		found = append(found, admin.Finding{
			What: "single point of failure: the database has no synchronous standby, so the loss of its host loses " +
				"acknowledged changes",
			Fix: "add standbys, and set synchronous_mode and synchronous_mode_strict in Patroni; " + manual})
	case r.Standbys == 1:
		found = append(found, single("the database has one standby; without either server, commits stop or lose "+
			"their second copy", "add or repair a second standby"))
	}
	if !r.Durable {
		found = append(found, admin.Finding{What: "the database runs with fsync off, so a power failure can destroy it",
			Fix: "set fsync = on"})
	}
	if r.Hosts == 1 && r.Standbys > 0 {
		found = append(found, single("the database URL names one host, unless that is a floating address",
			"name all its hosts in --database: postgres://USER@HOST1,HOST2,HOST3/NAME"))
	}
	return found
}

func (c Cloud) zones() (found []admin.Finding) {
	for _, k := range c.Zones {
		switch heads := len(k.Heads); {
		case heads == 1:
			found = append(found, single(fmt.Sprintf("%s is the only head of zone %s", k.Head, k.Zone),
				fmt.Sprintf("join heads until it has %d; %s", cloud.RedundantHeads, manual)))
		case heads == 0:
		case heads < cloud.RedundantHeads:
			found = append(found, single(fmt.Sprintf("zone %s has %d heads, too few for a dead one to be told from one "+
				"that is cut off", k.Zone, heads), fmt.Sprintf("join heads until it has %d", cloud.RedundantHeads)))
		}
		pool := k.Pool()
		switch {
		case len(pool.Servers) == 0:
			continue
		case pool.Shared == "":
			found = append(found, single(fmt.Sprintf("only %s serves the volumes of zone %s", pool.First(), k.Zone),
				"keep volumes in Ceph, with --volumes rbd:POOL on every host of the zone; "+manual))
			continue
		case len(pool.Servers) == 1:
			found = append(found, single(fmt.Sprintf("only %s serves the Ceph pool of zone %s", pool.First(), k.Zone),
				"set --volumes rbd:POOL on every host of the zone"))
			continue
		}
		for _, n := range c.Fleet {
			if n.Node.Zone == k.Zone && !pool.Has(n.Node.Name) {
				found = append(found, single("the disks of guests on "+n.Node.Name+" depend on another host's volume server",
					"set --volumes rbd:POOL on "+n.Node.Name))
			}
		}
	}
	for _, set := range c.Pools {
		for _, p := range set.Pools {
			if set.Several() && len(p.Hosts) == 1 {
				found = append(found, single(fmt.Sprintf("only %s serves the pool %s of zone %s", p.Hosts[0], p.Location,
					set.Zone), "move its volumes to a pool that all hosts have; see docs/operate/move-volumes.md"))
			}
		}
	}
	if c.LocalVolumes > 0 {
		found = append(found, single(fmt.Sprintf("volumes on their nodes' own disks: %d", c.LocalVolumes),
			"stop and start their instances, which moves them to the volume server"))
	}
	return found
}

func (c Cloud) ceph() (found []admin.Finding) {
	switch r := c.Ceph; {
	case r == nil && slices.ContainsFunc(c.Zones, func(k cloud.Cluster) bool { return k.Pool().Shared != "" }):
		return []admin.Finding{{Skipped: true, What: "Ceph's replication: this front end has no --volumes rbd:POOL",
			Fix: "check that the pool has size 3 and min_size 2 across hosts, and that there are three monitors"}}
	case r == nil:
		return nil
	case c.CephErr != nil:
		return []admin.Finding{{Skipped: true, What: "Ceph's replication: " + c.CephErr.Error()}}
	case r.Size <= r.MinSize:
		found = append(found, single(fmt.Sprintf("the Ceph pool has size %d and min_size %d, so it stops without any one "+
			"copy", r.Size, r.MinSize), "set its size to 3 and its min_size to 2"))
	case r.FailureDomain == "osd":
		found = append(found, single("the Ceph pool may keep all copies of a block on one host",
			"give it a CRUSH rule whose failure domain is host"))
	}
	if c.Ceph.Quorum <= c.Ceph.Monitors/2+1 {
		found = append(found, single(fmt.Sprintf("Ceph has %d of %d monitors in its quorum, and needs them all",
			c.Ceph.Quorum, c.Ceph.Monitors), "run three monitors on different hosts; see ceph status"))
	}
	return found
}

// capacity names, for each zone, a node whose instances exceed what the others have free. It compares sums, so
// instances may fail to fit although it finds nothing.
func (c Cloud) capacity() (found []admin.Finding) {
	type amount struct{ cpus, memory int }
	spare := func(n place.Candidate) amount {
		if n.Node.Lost || n.Node.Cordoned {
			return amount{}
		}
		return amount{max(n.Node.CPUs-n.Use.CPUs, 0), max(n.Node.MemoryMiB-n.Use.MemoryMiB, 0)}
	}
	free, reported := map[string]amount{}, map[string]bool{}
	for _, n := range c.Fleet {
		sum, own := free[n.Node.Zone], spare(n)
		free[n.Node.Zone] = amount{sum.cpus + own.cpus, sum.memory + own.memory}
	}
	for _, n := range c.Fleet {
		zone, own := n.Node.Zone, spare(n)
		fits := n.Use.CPUs <= free[zone].cpus-own.cpus && n.Use.MemoryMiB <= free[zone].memory-own.memory &&
			c.sparesDevices(&n)
		if !fits && !n.Node.Lost && !reported[zone] {
			reported[zone] = true
			found = append(found, single(fmt.Sprintf("the other nodes of zone %s lack the capacity for the instances of %s",
				zone, n.Node.Name), "add a node"))
		}
	}
	return found
}

// sparesDevices reports whether the other nodes of its zone have as many free PCI devices as n has in use.
func (c Cloud) sparesDevices(n *place.Candidate) bool {
	for _, p := range n.DevicePools() {
		free := 0
		for _, o := range c.Fleet {
			if o.Node != n.Node && o.Node.Zone == n.Node.Zone && !o.Node.Lost && !o.Node.Cordoned {
				free += max(o.DevicePool(cloud.Devices{Model: p.Model}).Free(), 0)
			}
		}
		if p.Used > free {
			return false
		}
	}
	return true
}
