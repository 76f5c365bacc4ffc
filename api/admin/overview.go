package admin

import (
	"cmp"
	"context"
	"net/http"
	"path"
	"slices"
	"time"

	"eucad/store"
	"eucad/store/base/metric"
	"eucad/store/base/trouble"
	"eucad/store/cloud"
	"eucad/store/cloud/place"
	"eucad/store/module/ec2"
)

// An Overview is the cloud at a glance.
type Overview struct {
	At        time.Time         `json:"at"`
	FrontEnds []FrontEnd        `json:"front_ends"`
	Zones     []*Zone           `json:"zones"`
	Nodes     []Node            `json:"nodes"`
	Instances map[string]int64  `json:"instances"` // by state
	Launches  map[string]int64  `json:"launches"`  // those that are pending, by phase
	Waiting   []Instance        `json:"waiting"`   // those that are not at rest, oldest first
	Troubles  []trouble.Trouble `json:"troubles"`
	Storage   []Capacity        `json:"storage"` // as last measured

	ServiceGuests map[string]int64 `json:"service_guests"` // by state, if not terminated; Instances leaves them out

	fleet place.Fleet
}

// A Zone is the sum of its nodes. Those that are lost have nothing to give.
type Zone struct {
	Name      string           `json:"name"`
	Aliases   []string         `json:"aliases,omitempty"` // further zones on the same nodes
	Gateway   string           `json:"gateway,omitempty"` // the head that is; only if the zone has several
	Nodes     map[string]int64 `json:"nodes"`             // by state
	Instances int              `json:"instances"`
	Capacity  Amount           `json:"capacity"`
	Used      Amount           `json:"used"`
}

// Add adds b to a.
func (a *Amount) Add(b Amount) {
	a.CPUs += b.CPUs
	a.MemoryMiB += b.MemoryMiB
	a.DiskGiB += b.DiskGiB
	a.Devices += b.Devices
}

// Phases of a launch.
const (
	phaseFencing  = "fencing"  // it waits until the node that it has left can't write its volumes
	phaseStarting = "starting" // its node is at it
	phaseStalled  = "stalled"  // its node has said what stands in the way, or nothing for long
)

func (s *Server) overview(ctx context.Context) (Overview, error) {
	o := Overview{At: s.DB.Now(), FrontEnds: s.FrontEnds.List(), Troubles: s.DB.Troubles().All(),
		Launches: map[string]int64{phaseFencing: 0, phaseStarting: 0, phaseStalled: 0}}
	o.Storage = slices.DeleteFunc(s.Capacities.All(), func(c Capacity) bool { return !c.IsStorage() })
	var clusters []cloud.Cluster
	err := s.DB.Read(ctx, func(rx store.Rx) (err error) {
		if clusters, err = ec2.Clusters.All(ctx, rx); err != nil {
			return err
		}
		if o.fleet, err = ec2.ReadFleet(ctx, rx); err != nil {
			return err
		}
		if o.Instances, err = ec2.CountByState(ctx, rx); err != nil {
			return err
		}
		return cmp.Or(o.countServiceGuests(ctx, rx), o.addWaiting(ctx, rx))
	})
	for _, c := range o.fleet {
		o.addNode(c)
	}
	for _, k := range clusters {
		if at := slices.IndexFunc(o.Zones, func(z *Zone) bool { return z.Name == k.Zone }); at >= 0 && len(k.Heads) > 1 {
			o.Zones[at].Gateway = k.Head
		}
	}
	slices.SortFunc(o.Zones, func(a, b *Zone) int { return cmp.Compare(a.Name, b.Name) })
	return o, err
}

func (o *Overview) addNode(c place.Candidate) {
	n := nodeWithDevices(&c)
	o.Nodes = append(o.Nodes, n)
	at := slices.IndexFunc(o.Zones, func(z *Zone) bool { return z.Name == n.Zone })
	if at < 0 {
		at, o.Zones = len(o.Zones), append(o.Zones, &Zone{Name: n.Zone, Aliases: n.Aliases, Nodes: map[string]int64{}})
	}
	z := o.Zones[at]
	z.Nodes[c.Node.Standing()]++
	if z.Instances += n.Instances; !n.Lost {
		z.Capacity.Add(n.Capacity)
		z.Used.Add(n.Used)
	}
}

// countServiceGuests takes them out of Instances.
func (o *Overview) countServiceGuests(ctx context.Context, rx store.Rx) error {
	guests, err := serviceGuests(ctx, rx, "")
	o.ServiceGuests = map[string]int64{}
	for _, i := range guests {
		state := string(i.State)
		if o.Instances[state]--; o.Instances[state] == 0 {
			delete(o.Instances, state)
		}
		if i.State != cloud.Terminated {
			o.ServiceGuests[state]++
		}
	}
	return err
}

func (o *Overview) addWaiting(ctx context.Context, rx store.Rx) error {
	moving, err := ec2.InstancesMoving(ctx, rx)
	if err != nil {
		return err
	}
	moving = slices.DeleteFunc(moving, isDisposable)
	names, err := namesOf(ctx, rx, moving, ownerOf)
	for _, i := range moving {
		history, err := ec2.History(ctx, rx, i.ID)
		if err != nil {
			return err
		}
		w, phase := names.instance(i), phaseStarting
		if n := len(history) - 1; n >= 0 && history[n].Kind == cloud.EventWaiting {
			w.Why, phase = history[n].Text, phaseStalled
		}
		if i.Fencing {
			phase = phaseFencing
		}
		if o.Waiting = append(o.Waiting, w); i.State == cloud.Pending {
			o.Launches[phase]++
		}
	}
	slices.SortStableFunc(o.Waiting, func(a, b Instance) int { return a.Since.Compare(b.Since) })
	return err
}

// Room is how many instances of a type fit in a zone.
type Room struct {
	Zone      string `json:"zone"`
	Type      string `json:"type"`
	Free      int    `json:"free"`
	Max       int    `json:"max"` // if there were no others
	CPUs      int    `json:"cpus"`
	MemoryMiB int    `json:"memory_mib"`
}

// room returns that of the types that match a pattern. Of all ("") those are left out that never fit.
func (s *Server) room(fleet place.Fleet, pattern string) []Room {
	all := []Room{}
	for _, zone := range s.Clusters() {
		if !slices.ContainsFunc(fleet, func(c place.Candidate) bool { return c.Node.Zone == zone }) {
			continue
		}
		for _, t := range s.Types.All() {
			free, most := fleet.Room(zone, t)
			if named, _ := path.Match(pattern, t.Name); named || pattern == "" && most > 0 {
				all = append(all, Room{zone, t.Name, free, most, t.CPUs, t.MemoryMiB})
			}
		}
	}
	return all
}

// listRoom answers GET /room with the parameters node and type.
func (s *Server) listRoom(r *http.Request) ([]Room, error) {
	var fleet place.Fleet
	name := r.FormValue("node")
	err := s.DB.Read(r.Context(), func(rx store.Rx) (err error) {
		fleet, err = ec2.ReadFleetOf(r.Context(), rx, name)
		return err
	})
	if name != "" && err == nil && len(fleet) == 0 {
		return nil, noNode(name)
	}
	return s.room(fleet, r.FormValue("type")), err
}

// Gauges tells the overview to Prometheus.
func (s *Server) Gauges(ctx context.Context, set metric.Set) error {
	o, err := s.overview(ctx)
	if err != nil {
		return err
	}
	for _, z := range o.Zones {
		for state, n := range z.Nodes {
			set(metric.Nodes, float64(n), z.Name, state)
		}
		for g, a := range map[metric.Gauge]Amount{metric.Capacity: z.Capacity, metric.Used: z.Used} {
			set(g, float64(a.CPUs), z.Name, "cpus")
			set(g, float64(a.MemoryMiB)*(1<<20), z.Name, "memory_bytes")
			set(g, float64(a.DiskGiB)*(1<<30), z.Name, "disk_bytes")
			if z.Capacity.Devices > 0 {
				set(g, float64(a.Devices), z.Name, "devices")
			}
		}
	}
	for _, r := range s.room(o.fleet, "") {
		set(metric.Room, float64(r.Free), r.Zone, r.Type)
	}
	for g, counts := range map[metric.Gauge]map[string]int64{metric.Instances: o.Instances, metric.Launches: o.Launches} {
		for label, n := range counts {
			set(g, float64(n), label)
		}
	}
	return s.DB.Read(ctx, func(rx store.Rx) error { return balancerGauges(ctx, rx, set) })
}
