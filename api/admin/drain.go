package admin

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// A Resident keeps a node in use.
type Resident = ec2.Resident

// drain answers POST /nodes/{name}/drain: nothing is placed on the node any more, and its
// stopped instances are placed elsewhere when they start. Those that run go on on others
// meanwhile, or else are shut down and started there. With live=true only the first is done, with
// restart=true only the second, and with stop=true they are stopped.
func (s *Server) drain(r *http.Request) ([]Resident, error) {
	ctx, name := audited(r, "DrainNode"), r.PathValue("name")
	node, err := s.setCordon(ctx, name, true)
	if err != nil {
		return nil, err
	}
	how := drainMode(r)
	var all []Resident
	err = s.DB.Write(ctx, func(tx store.Tx) error {
		instances, err := ec2.InstancesOnNode(ctx, tx.Rx, name)
		if err != nil {
			return err
		}
		s.drains.remember(name, instances)
		if node.Lost { // the drain's controller leaves such a node alone
			if err := ec2.ReleaseStopped(ctx, tx, name); err != nil {
				return err
			}
		}
		if how == cloud.DrainStopped {
			if err := stopAll(ctx, tx, name); err != nil {
				return err
			}
		}
		if err := ec2.Drain(ctx, tx, name, how); err != nil {
			return err
		}
		all, err = residentsOf(ctx, tx.Rx, name)
		return err
	})
	if s.Drained != nil {
		s.Drained()
	}
	return all, err
}

func drainMode(r *http.Request) cloud.Drain {
	switch {
	case r.FormValue("stop") == "true":
		return cloud.DrainStopped
	case r.FormValue("live") == "true":
		return cloud.DrainLive
	case r.FormValue("restart") == "true":
		return cloud.DrainRestart
	}
	return cloud.DrainAll
}

// draining answers GET /nodes/{name}/drain: what is left, and what becomes of it.
func (s *Server) draining(r *http.Request) (all []Resident, err error) {
	err = s.DB.Read(r.Context(), func(rx store.Rx) error {
		all, err = residentsOf(r.Context(), rx, r.PathValue("name"))
		return err
	})
	return all, err
}

// stopAll asks the instances on a node to shut down. One that can't be stopped
// now, as it starts for the first time, is there for the next call.
func stopAll(ctx context.Context, tx store.Tx, node string) error {
	all, err := ec2.InstancesOnNode(ctx, tx.Rx, node)
	if err != nil {
		return err
	}
	why := &cloud.StateReason{Code: "Server.ScheduledStop",
		Message: "Server.ScheduledStop: Stopped because its host is being taken out of service"}
	for n := range all {
		force := all[n].Service != nil && all[n].Service.Durable // it has no power button
		if err := ec2.StopInstance(ctx, tx, &all[n], force, why); err != nil && cloud.FaultCode(err) == "" {
			return err
		}
	}
	return tx.Audit(ctx)
}

// A Loss is what the removal of a lost node does to an instance or a volume.
type Loss = ec2.Loss

// listLosses answers GET /nodes/{name}/losses. Disposable guests are no loss.
func (s *Server) listLosses(r *http.Request) (all []Loss, err error) {
	err = s.DB.Read(r.Context(), func(rx store.Rx) error {
		all, err = ec2.Losses(r.Context(), rx, r.PathValue("name"))
		if err != nil {
			return err
		}
		owner := func(l *Loss) string { return l.Account }
		tenants, err1 := tenantsOf(r.Context(), rx, all, owner)
		lasting, err2 := durableNames(r.Context(), rx, service.Convert(all, func(l *Loss) string { return l.ID }))
		if err := errors.Join(err1, err2); err != nil {
			return err
		}
		all = slices.DeleteFunc(all, func(l Loss) bool { return tenants[l.Account] != "" && lasting[l.ID] == "" })
		names, err := namesOf(r.Context(), rx, all, owner)
		for n := range all {
			all[n].Account = names.of(all[n].Account)
			if name := lasting[all[n].ID]; name != "" {
				all[n].What = "(" + name + ") " + all[n].What
			}
		}
		return err
	})
	return all, err
}

// removeNode answers DELETE /nodes/{name}. With lost=true, it gives up what is stored on that node.
func (s *Server) removeNode(r *http.Request) (Member, error) {
	h, err := s.hosts()
	if err != nil {
		return Member{}, err
	}
	ctx, name := audited(r, "RemoveNode"), r.PathValue("name")
	vacate := ec2.ReleaseStopped
	if r.FormValue("lost") == "true" {
		vacate = ec2.Bury
	}
	if err := s.DB.Write(ctx, func(tx store.Tx) error { return vacate(ctx, tx, name) }); err != nil {
		return Member{}, err
	}
	cordoned, err := s.evictServiceGuests(ctx, name)
	if err == nil {
		err = h.RemoveHost(ctx, name)
	}
	if err == nil {
		s.drains.forget(name)
	} else if cordoned { // a node that stays must stay in service
		_, undoErr := s.setCordon(context.WithoutCancel(ctx), name, false)
		err = errors.Join(err, undoErr)
	}
	return Member{Name: name}, err
}
