package admin

import (
	"context"
	"fmt"
	"strings"
	"time"

	"eucad/store"
	"eucad/store/base/metric"
	"eucad/store/base/size"
	"eucad/store/module/ec2"
)

// The kinds of Capacity. vCPUs and addresses are counted, and all others are in bytes.
const (
	KindPool      = "pool"
	KindState     = "state"
	KindObjects   = "objects"
	KindBackups   = "backups"
	KindDatabase  = "database"
	KindCPUs      = "cpus"
	KindMemory    = "memory"
	KindAddresses = "addresses"
)

// StoreDatabase is the name of the database with the cloud's records.
const StoreDatabase = "store"

var capacityLabels = map[string]string{KindPool: "Volume pool", KindState: "Front end disk",
	KindObjects: "Object storage", KindBackups: "Backups", KindDatabase: "Database", KindCPUs: "vCPUs",
	KindMemory: "Memory", KindAddresses: "Public addresses"}

// A Capacity says how much of something is in use.
type Capacity struct {
	Kind     string    `json:"kind"`
	Name     string    `json:"name,omitempty"`
	Used     int64     `json:"used"`
	Size     int64     `json:"size"`             // 0 if it has no known limit
	FullAt   time.Time `json:"full_at,omitzero"` // if it keeps growing as it does
	Severity Severity  `json:"severity"`
	Unknown  string    `json:"unknown,omitempty"` // why there are no figures
}

// Capacities measures a cloud. Only Refresh waits.
type Capacities interface {
	Refresh(context.Context)
	All() []Capacity
	Findings() []Finding
}

// Label names c for people.
func (c Capacity) Label() string { return strings.TrimSpace(capacityLabels[c.Kind] + " " + c.Name) }

// Percent returns how full c is, or 0 if it has no known limit.
func (c Capacity) Percent() int64 {
	if c.Size == 0 {
		return 0
	}
	return c.Used * 100 / c.Size
}

// Amount returns a text such as "2 GiB of 8 GiB".
func (c Capacity) Amount() string {
	switch {
	case c.Kind == KindCPUs || c.Kind == KindAddresses:
		return fmt.Sprintf("%d of %d", c.Used, c.Size)
	case c.Size == 0 && c.IsStorage():
		return size.Text(c.Used) + ", limit not known"
	}
	return size.Text(c.Used) + " of " + size.Text(c.Size)
}

// IsStorage reports whether c holds data, rather than being allocated to instances.
func (c Capacity) IsStorage() bool {
	return c.Kind != KindCPUs && c.Kind != KindMemory && c.Kind != KindAddresses
}

// Forecast says when c runs out, as seen at a time. It is "" if c is not growing.
func (c Capacity) Forecast(now time.Time) string {
	switch {
	case c.Size > 0 && c.Used >= c.Size:
		return "full"
	case c.FullAt.IsZero():
		return ""
	}
	return "full in " + Roughly(c.FullAt.Sub(now))
}

// Roughly returns a duration in one unit, such as "3 days".
func Roughly(d time.Duration) string {
	switch {
	case d < time.Minute:
		return Plural(max(int(d.Seconds()), 0), "second")
	case d < 2*time.Hour:
		return Plural(int(d.Minutes()), "minute")
	case d < 48*time.Hour:
		return Plural(int(d.Hours()), "hour")
	}
	return Plural(int(d.Hours()/24), "day")
}

// Plural returns a text such as "1 node" or "2 nodes".
func Plural(n int, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprint(n, " ", noun)
}

// Allocated returns what instances have of the nodes that are not lost, and what those nodes offer.
func Allocated(ctx context.Context, db *store.DB) (used, capacity Amount, _ error) {
	err := db.Read(ctx, func(rx store.Rx) error {
		fleet, err := ec2.ReadFleet(ctx, rx)
		for i := range fleet {
			if n := nodeWithDevices(&fleet[i]); !n.Lost {
				used.Add(n.Used)
				capacity.Add(n.Capacity)
			}
		}
		return err
	})
	return used, capacity, err
}

// CapacityGauges reports the last measurements of storage. It needs neither the store nor a host.
func (s *Server) CapacityGauges(set metric.Set) {
	for _, c := range s.Capacities.All() {
		if c.Kind == KindDatabase && c.Name == StoreDatabase && c.Unknown == "" {
			set(metric.DatabaseBytes, float64(c.Used), c.Name)
		}
		if !c.IsStorage() || c.Unknown != "" {
			continue
		}
		set(metric.StorageUsed, float64(c.Used), c.Kind, c.Name)
		if c.Size > 0 {
			set(metric.StorageSize, float64(c.Size), c.Kind, c.Name)
		}
	}
}
