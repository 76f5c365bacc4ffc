package admin

import (
	"context"
	"net/http"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// A Guest is an instance on a node, with what a drain would do to it.
type Guest struct {
	Instance
	Name   string      `json:"name,omitempty"` // its Name tag
	Effect DrainEffect `json:"drain_effect"`
	Reason string      `json:"drain_reason,omitempty"`
}

// A DrainEffect is what a drain does to an instance, provided that another node can take it.
type DrainEffect string

// The effects of a drain.
const (
	Migrates    DrainEffect = "migrate"
	Restarts    DrainEffect = "restart"
	Stops       DrainEffect = "stop"
	Interrupted DrainEffect = "interrupt" // a Spot instance gets its notice
	Released    DrainEffect = "release"   // it is stopped or ending, and only loses its node
	Stays       DrainEffect = "stay"
)

// listGuests answers GET /nodes/{name}/guests. It takes the parameters of a drain, and changes nothing.
func (s *Server) listGuests(r *http.Request) ([]Guest, error) {
	ctx, guests := r.Context(), []Guest{}
	err := s.DB.Read(ctx, func(rx store.Rx) error {
		n, err := findNode(ctx, rx, r.PathValue("name"))
		if err != nil {
			return err
		}
		instances, err := ec2.InstancesOnNode(ctx, rx, n.Name)
		if err != nil {
			return err
		}
		names, err := namesOf(ctx, rx, instances, ownerOf)
		if err != nil {
			return err
		}
		for _, i := range instances {
			g := Guest{Instance: names.instance(i)}
			if g.Name, err = nameTag(ctx, rx, &i); err != nil {
				return err
			}
			volumes, err := ec2.VolumesOfInstance(ctx, rx, i.ID)
			if err != nil {
				return err
			}
			g.Effect, g.Reason = drainEffect(&i, volumes, drainMode(r), n.Lost)
			guests = append(guests, g)
		}
		return nil
	})
	return guests, err
}

func findNode(ctx context.Context, rx store.Rx, name string) (cloud.Node, error) {
	n, ok, err := ec2.Nodes.Find(ctx, rx, name)
	if err == nil && !ok {
		err = noNode(name)
	}
	return n, err
}

func nameTag(ctx context.Context, rx store.Rx, i *cloud.Instance) (string, error) {
	if g := newServiceGuest(i); g != nil {
		return g.Name(), nil
	}
	tags, err := rx.Tags(ctx, i.AccountID, "i-", i.ID)
	for _, t := range tags {
		if t.Key == "Name" {
			return t.Value, nil
		}
	}
	return "", err
}

// drainEffect predicts what stopAll and roles/frontend/rescue do. It does not know if other nodes have capacity.
func drainEffect(i *cloud.Instance, volumes []cloud.Volume, how cloud.Drain, lost bool) (DrainEffect, string) {
	running := i.State == cloud.Running || i.State == cloud.Pending
	var obstacle string // to a live migration
	switch {
	case i.Ending():
		return Released, "it is terminating"
	case i.Disposable() && !lost:
		return Released, "it " + endsByItself
	case running && how == cloud.DrainStopped && i.CheckStop() != nil:
		return Stays, "it cannot be stopped"
	case running && how == cloud.DrainStopped:
		return Stops, "until its owner starts it"
	case lost:
		return Stays, "a drain moves nothing off a lost node"
	case !cloud.OnNetwork(volumes) && running && i.IsSpot() && how != cloud.DrainLive:
		return Interrupted, "it is a Spot instance with disks on the node"
	case !cloud.OnNetwork(volumes):
		return Stays, "its disks are on the node"
	case !running:
		return Released, "it gets another node when it starts"
	case how == cloud.DrainRestart:
		return Restarts, ""
	case i.Hypervisor == cloud.Xen:
		obstacle = "Xen guests cannot be live-migrated"
	case slices.ContainsFunc(volumes, func(v cloud.Volume) bool { return v.MultiAttach }):
		obstacle = "a Multi-Attach volume prevents live migration"
	default:
		return Migrates, ""
	}
	if how == cloud.DrainLive {
		return Stays, obstacle
	}
	return Restarts, obstacle
}
