package rds

import (
	"cmp"
	"time"
)

// A Status is that of an instance or a cluster, in the API's words. An action sets a transitional one, which the
// controller replaces when the work is done.
type Status string

// The statuses.
const (
	Creating  Status = "creating"
	Available Status = "available"
	Modifying Status = "modifying"
	Rebooting Status = "rebooting"
	Upgrading Status = "upgrading"
	Starting  Status = "starting"
	Stopping  Status = "stopping"
	Stopped   Status = "stopped"
	Deleting  Status = "deleting"

	FailingOver    Status = "failing-over" // only of a cluster
	Failed         Status = "failed"
	RestoreFailed  Status = "incompatible-restore"
	StorageFull    Status = "storage-full"
	NoCapacity     Status = "insufficient-capacity"
	NoNetwork      Status = "incompatible-network"
	KeyUnavailable Status = "inaccessible-encryption-credentials-recoverable"
)

// Settings are what the members of a cluster share, and other instances have for themselves.
type Settings struct {
	SubnetGroup    string
	Groups         []string // security groups
	Port           int
	ParameterGroup string   // a Cluster's is a cluster parameter group, and is not copied
	LogExports     []string `json:",omitempty"`

	// Recorded has the options that have no effect, but that clients expect back.
	Recorded map[string]string `json:",omitempty"`
}

// A Class is the size of a DB instance.
type Class struct {
	Class           string // "db.t3.micro"
	CPUs, MemoryMiB int
}

// A Member is a DB instance.
type Member struct {
	ID, Name string // the first member of a Database without a Cluster has that one's ID
	Created  time.Time
	Status   Status
	Problem  string `json:",omitempty"` // why it is not available, or does not replicate
	Class
	Settings

	Zone        string `json:",omitempty"` // that its owner has asked for; see Database.Serving for the actual one
	MultiAZ     bool   `json:",omitempty"`
	Public      bool   `json:",omitempty"`
	Protected   bool   `json:",omitempty"`
	AutoUpgrade bool   `json:",omitempty"`
	Tier        int    `json:",omitempty"` // the reader with the lowest one is its cluster's standby

	Maintenance Window `json:",omitzero"` // for the own changes of a replica or a cluster's member, if it has one

	// StorageGiB is the least size. Its volumes grow up to MaxStorageGiB, and raise StorageGiB with them. With a maximum
	// of 0, they grow up to the quota, and StorageGiB stays, because Terraform would take a change for drift.
	StorageGiB       int64
	MaxStorageGiB    int64 `json:",omitempty"`
	StorageType      string
	IOPS, Throughput int64 `json:",omitempty"`

	// Parameters are in effect, as its groups have them. NextParameters replace them at the next start, if NeedsReboot.
	Parameters     map[string]string `json:",omitempty"`
	NextParameters map[string]string `json:",omitempty"`
	NeedsReboot    bool              `json:",omitempty"`
	Rejected       []string          `json:",omitempty"` // the parameters that the engine runs without

	Reboots  uint64  `json:",omitempty"` // each increase restarts it
	Pending  Pending `json:",omitzero"`
	Deleting bool    `json:",omitempty"` // only this one: a read replica or a cluster's member
}

// Pending has the changes that wait for the maintenance window.
type Pending struct {
	Class         Class `json:",omitzero"`
	StorageGiB    int64 `json:",omitempty"`
	MultiAZ       *bool `json:",omitempty"`
	RetentionDays *int  `json:",omitempty"`
	Upgrade       bool  `json:",omitempty"`
}

// Copies returns how many servers m needs.
func (m *Member) Copies() int {
	if m.MultiAZ {
		return 2
	}
	return 1
}

// ApplyPending makes a member's pending changes current.
func (d *Database) ApplyPending(m *Member) {
	p := m.Pending
	m.Class, m.StorageGiB, m.Pending = cmp.Or(p.Class, m.Class), max(m.StorageGiB, p.StorageGiB), Pending{}
	m.MultiAZ, d.RetentionDays = *cmp.Or(p.MultiAZ, &m.MultiAZ), *cmp.Or(p.RetentionDays, &d.RetentionDays)
	d.Upgrade = d.Upgrade || p.Upgrade
}

// TakeParameters puts the parameters that wait for a start into effect.
func (m *Member) TakeParameters() {
	if m.NeedsReboot {
		m.Parameters, m.NextParameters, m.NeedsReboot = m.NextParameters, nil, false
	}
}

// The periods of windows.
const (
	Day  = 24 * time.Hour
	Week = 7 * Day
)

// A Window recurs each Day or Week. It starts after midnight UTC, or after the beginning of Monday.
type Window struct{ Start, Length time.Duration }

// Last returns its latest start up to a time.
func (w Window) Last(t time.Time, period time.Duration) time.Time {
	return t.UTC().Add(-w.Start).Truncate(period).Add(w.Start) // the zero time is a Monday
}
