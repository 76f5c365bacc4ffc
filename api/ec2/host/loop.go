package host

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"time"

	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/place"
	"eucad/store/module/ec2"
)

// keepReleased is how long DescribeHosts lists a released host.
const keepReleased = time.Hour

// Controller moves hosts off nodes that are out of service, and releases those of deleted accounts.
func (s *Server) Controller() service.Controller {
	return service.Controller{Name: "dedicated hosts", On: []store.Kind{ec2.KindDedicatedHost}, Every: 5 * time.Second,
		Due: ec2.HostsDue, Step: s.step, Suspended: service.Continue, InDoubt: service.Continue}
}

// Blocker keeps an account until its hosts are released, because their nodes would otherwise stay dedicated.
func Blocker(ctx context.Context, rx store.Rx, account string) (left []store.Left, err error) {
	hosts, err := ec2.DedicatedHosts.List(ctx, rx, account)
	for _, h := range hosts {
		if h.State != cloud.HostReleased {
			left = append(left, store.Left{ID: h.ID, State: string(h.State), Ending: true})
		}
	}
	return left, err
}

func (s *Server) step(ctx context.Context, item store.Due) error {
	var h cloud.DedicatedHost
	settled := true
	err := s.DB.Read(ctx, func(rx store.Rx) (err error) {
		var exists bool
		if h, exists, err = ec2.DedicatedHosts.Find(ctx, rx, item.ID); exists {
			settled, err = isSettled(ctx, rx, &h)
		}
		return err
	})
	if err == nil && !settled {
		err = s.DB.Write(ctx, func(tx store.Tx) (err error) {
			var exists bool
			if h, exists, err = ec2.DedicatedHosts.Find(ctx, tx, item.ID); !exists {
				return err
			}
			return reconcile(ctx, tx, &h)
		})
	}
	if err != nil {
		return err
	}
	var impaired error
	if h.State == cloud.HostImpaired {
		impaired = errors.New(h.Cause)
	}
	s.DB.Troubles().Note("the Dedicated Host "+item.ID, impaired,
		"bring its node back into service, or add or empty a node of at least that size in its zone")
	return nil
}

// isSettled reports whether h needs no attention, so that a pass over healthy hosts writes nothing.
func isSettled(ctx context.Context, rx store.Rx, h *cloud.DedicatedHost) (bool, error) {
	if h.State == cloud.HostReleased {
		return rx.Now().Sub(h.Released) < keepReleased, nil
	}
	account, _, err := store.Accounts.Find(ctx, rx, h.AccountID)
	if err != nil || h.State != cloud.HostAvailable || len(h.Former) > 0 || account.State != cloud.AccountActive {
		return false, err
	}
	why, err := outage(ctx, rx, h, h.Node)
	return why == "", err
}

// outage returns why a node of h cannot serve it, or "" if it can.
func outage(ctx context.Context, rx store.Rx, h *cloud.DedicatedHost, name string) (string, error) {
	n, ok, err := ec2.Nodes.Find(ctx, rx, name)
	switch {
	case err != nil:
		return "", err
	case !ok || n.Dedication.HostID != h.ID:
		return "its node was removed", nil
	case n.Lost || n.Cordoned:
		return fmt.Sprintf("its node %s is %s", name, n.Standing()), nil
	case !n.Serves(h.Zone) || !place.CanHost(n):
		return fmt.Sprintf("its node %s no longer takes on-demand instances in %s", name, h.Zone), nil
	}
	return "", nil
}

// reconcile brings h up to date with its account and its nodes, and stores it if it has changed.
func reconcile(ctx context.Context, tx store.Tx, h *cloud.DedicatedHost) error {
	if h.State == cloud.HostReleased {
		if tx.Now().Sub(h.Released) < keepReleased {
			return nil
		}
		return ec2.DedicatedHosts.Delete(ctx, tx, *h)
	}
	account, _, err := store.Accounts.Find(ctx, tx, h.AccountID)
	if err != nil {
		return err
	}
	if account.State != cloud.AccountActive {
		if on, err := ec2.InstancesOnHost(ctx, tx.Rx, h); err != nil || len(on) > 0 {
			return err
		}
		release(tx, h)
		return ec2.PutHost(ctx, tx, *h)
	}
	was := *h
	cause, err := outage(ctx, tx.Rx, h, h.Node)
	if err == nil {
		err = relocate(ctx, tx, h, cause)
	}
	// If h has taken the same node again after that was removed, only the node's row has to change.
	retaken := cause != "" && h.State != cloud.HostImpaired
	if err != nil || reflect.DeepEqual(was, *h) && !retaken {
		return err
	}
	slog.Info("dedicated host changed", "host", h.ID, "state", h.State, "node", h.Node, "why", h.Cause)
	return ec2.PutHost(ctx, tx, *h)
}

// relocate decides which node is the current one of h, and which others it must keep. cause is the outage of its
// node, if any.
func relocate(ctx context.Context, tx store.Tx, h *cloud.DedicatedHost, cause string) error {
	var needed []string // those with instances of h, the current one first
	serving := ""
	for _, name := range h.Nodes() {
		if used, err := isNeeded(ctx, tx.Rx, h, name); err != nil {
			return err
		} else if !used {
			continue
		}
		needed = append(needed, name)
		if why, err := outage(ctx, tx.Rx, h, name); err != nil {
			return err
		} else if why == "" && serving == "" {
			serving = name
		}
	}
	switch {
	case serving != "": // prefer the node that has its instances, so that an empty replacement is shared again
		h.Node = serving
	case cause != "":
		found, err := ec2.TakeNode(ctx, tx, h,
			place.Need{Hypervisor: h.Hypervisor, CPUs: h.Size.CPUs, MemoryMiB: h.Size.MemoryMiB, Devices: h.Devices})
		if err != nil {
			return err
		}
		if !found {
			return impair(ctx, tx.Rx, h, needed, cause)
		}
	}
	setFormer(h, needed)
	return activate(ctx, tx, h)
}

// impair records that h has no node in service. It keeps its node for when that returns, unless it was removed.
func impair(ctx context.Context, rx store.Rx, h *cloud.DedicatedHost, needed []string, cause string) error {
	n, _, err := ec2.Nodes.Find(ctx, rx, h.Node)
	if n.Dedication.HostID != h.ID {
		h.Node = ""
	}
	setFormer(h, needed)
	h.State, h.Cause = cloud.HostImpaired, cause+", and no other node is empty and as large"
	return err
}

func setFormer(h *cloud.DedicatedHost, needed []string) {
	if h.Former = slices.DeleteFunc(needed, func(name string) bool { return name == h.Node }); len(h.Former) == 0 {
		h.Former = nil
	}
}

// isNeeded reports whether instances of h run on a node, are migrating to it, or have local volumes there.
func isNeeded(ctx context.Context, rx store.Rx, h *cloud.DedicatedHost, node string) (bool, error) {
	on, err := ec2.InstancesOnNode(ctx, rx, node)
	if err != nil {
		return false, err
	}
	coming, err := ec2.InstancesComing(ctx, rx, node)
	if err != nil {
		return false, err
	}
	for _, i := range append(on, coming...) {
		if i.Tenancy.HostID != h.ID {
			continue
		}
		if i.Holds() {
			return true, nil
		}
		if vols, err := ec2.VolumesOfInstance(ctx, rx, i.ID); err != nil || !cloud.OnNetwork(vols) {
			return true, err
		}
	}
	return false, nil
}

// activate sets the state of a host whose current node is in service: it is pending until Spot instances have left.
func activate(ctx context.Context, tx store.Tx, h *cloud.DedicatedHost) error {
	fleet, err := ec2.Fleet(ctx, tx)
	if err != nil {
		return err
	}
	if at, ok := fleet.ByName(h.Node); ok && fleet[at].Use.Spot.Instances+fleet[at].Use.Leaving.Instances > 0 {
		h.State, h.Cause = cloud.HostPending, "Spot instances are leaving its node "+h.Node
		return nil
	}
	h.State, h.Cause, h.Delivered = cloud.HostAvailable, "", true
	return nil
}
