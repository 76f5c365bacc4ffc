package admin

import (
	"cmp"
	"maps"
	"net/http"
	"sort"
	"sync"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// A Departure is how far an instance or a volume has got in leaving a drained node.
type Departure struct {
	ID      string `json:"id"`
	Name    string `json:"name,omitempty"` // its Name tag
	Account string `json:"account"`        // its ID
	State   string `json:"state"`
	Node    string `json:"node,omitempty"` // where it is now
	What    string `json:"what"`
	Percent int64  `json:"percent,omitempty"` // of its memory that was sent
	Busy    bool   `json:"busy"`              // it is on its way
	Gone    bool   `json:"gone"`              // it no longer keeps the node in use
}

// drains has the instances that were on each node when it was drained, because the store knows only those that are
// left. After a restart of the front end, the progress of a drain therefore lacks those that had already gone.
type drains struct {
	mu    sync.Mutex
	boots map[string]map[string]uint64 // by node and instance; a restart changes the number
}

func (d *drains) remember(node string, instances []cloud.Instance) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.boots == nil {
		d.boots = map[string]map[string]uint64{}
	}
	if d.boots[node] == nil {
		d.boots[node] = map[string]uint64{}
	}
	for _, i := range instances {
		d.boots[node][i.ID] = i.Boot
	}
}

func (d *drains) forget(node string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.boots, node)
}

func (d *drains) of(node string) map[string]uint64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return maps.Clone(d.boots[node])
}

// drainProgress answers GET /nodes/{name}/drain/progress with what is left on a node, and what has gone.
func (s *Server) drainProgress(r *http.Request) ([]Departure, error) {
	ctx, node, all := r.Context(), r.PathValue("name"), []Departure{}
	boots := s.drains.of(node)
	err := s.DB.Read(ctx, func(rx store.Rx) error {
		residents, err := residentsOf(ctx, rx, node)
		if err != nil {
			return err
		}
		for _, x := range residents {
			delete(boots, x.ID)
			all = append(all, Departure{ID: x.ID, Account: x.Account, State: x.State, Node: node,
				What: cmp.Or(x.What, "stays"), Percent: x.Percent, Busy: x.Leaves})
		}
		for id := range boots {
			all = append(all, Departure{ID: id, State: string(cloud.Terminated), What: "was terminated", Gone: true})
		}
		for n := range all {
			d := &all[n]
			i, ok, err := ec2.Instances.Find(ctx, rx, d.ID)
			if err != nil {
				return err
			}
			if !ok { // a volume, or an instance that has been forgotten
				continue
			}
			if d.Name, err = nameTag(ctx, rx, &i); err != nil {
				return err
			}
			if d.Account = tenantOf(&i); d.Gone && i.State != cloud.Terminated {
				d.State, d.Node = string(i.State), i.Node
				d.What, d.Busy = whereabouts(&i, boots[i.ID])
			}
		}
		return nil
	})
	sort.Slice(all, func(i, j int) bool { return all[i].ID < all[j].ID })
	return all, err
}

// whereabouts describes an instance that has left the node on which it had the boot number boot.
func whereabouts(i *cloud.Instance, boot uint64) (what string, busy bool) {
	switch {
	case i.State == cloud.Stopped && i.Restarts():
		return "waits for a node with capacity", true
	case i.Node == "":
		return "gets another node when it starts", false
	case i.Boot == boot:
		return "was live-migrated to " + i.Node, false
	case i.State == cloud.Pending:
		return "is starting on " + i.Node, true
	}
	return "was restarted on " + i.Node, false
}
