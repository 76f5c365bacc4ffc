// Package measure defines what a node has measured in one minute, which the front end turns into CloudWatch metrics.
//
// All figures are amounts within that minute, so the front end needs no earlier report to understand one. The types
// pass between releases as JSON, so fields can only be added.
package measure

import (
	"time"

	"eucad/hyper"
	"eucad/net/balancer/stats"
	"eucad/net/fabric"
)

// Kept is how long a node keeps its reports.
const Kept = time.Hour

// A Request asks a node for a Report.
type Request struct {
	Minute time.Time // its start
}

// A Report lacks whatever the node did not measure, or has forgotten. Nobody modifies one after passing it on.
type Report struct {
	Early bool `json:",omitempty"` // the node has not finished the minute; ask again

	Guests    map[string]*Guest    `json:",omitempty"` // by instance ID
	Balancers map[string]*Balancer `json:",omitempty"` // by the ID of the load balancer's node
}

// A Guest is an instance's use of its host.
type Guest struct {
	Seconds float64 // how much of the minute was measured
	CPU     float64 // percent of all its vCPUs, averaged over Seconds
	Network fabric.Stats
	Disks   []Disk `json:",omitempty"`
}

// AddCPU extends the measured time by an interval with this load.
func (g *Guest) AddCPU(percent, seconds float64) {
	g.Seconds += seconds
	g.CPU += (percent - g.CPU) * seconds / g.Seconds
}

// Disk returns the entry of a volume, or nil.
func (g *Guest) Disk(id string) *Disk {
	for i := range g.Disks {
		if g.Disks[i].ID == id {
			return &g.Disks[i]
		}
	}
	return nil
}

// A Disk is a guest's use of one volume.
type Disk struct {
	ID string
	hyper.DiskCounters
}

// A Balancer is the work of one node of a load balancer.
type Balancer struct {
	Traffic stats.Traffic `json:",omitempty"`
	Targets []Targets     `json:",omitempty"` // at the end of the minute
}

// Targets counts the results of a node's health checks for one group in one zone.
type Targets struct {
	Group, Zone        string
	Healthy, Unhealthy uint32
}
