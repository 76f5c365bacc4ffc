package admin

import (
	"context"
	"errors"
	"net/http"
	"time"

	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/module/rds"
)

// A Suspension tells what became of the instances of an account that was suspended.
type Suspension struct {
	Account  string            `json:"account"`
	Stopping []string          `json:"stopping,omitempty"`
	GoOn     map[string]string `json:"go_on,omitempty"` // by id: why it could not be stopped, or ""

	// Databases has the ARNs of those that have run, and DatabasesStop says whether they now stop.
	Databases     []string `json:"databases,omitempty"`
	DatabasesStop bool     `json:"databases_stop,omitempty"`
}

// suspend answers POST /accounts/{name}/suspend. With stop=true its instances are stopped, once
// it can start no others.
func (s *Server) suspend(r *http.Request) (Suspension, error) {
	ctx, stop := audited(r, "SuspendAccount"), r.FormValue("stop") == "true"
	order := store.Suspended
	if stop {
		order = store.Stopped
	}
	a, err := s.setSuspended(ctx, r.PathValue("name"), order)
	if err != nil {
		return Suspension{}, err
	}
	return s.settleInstances(ctx, a, stop)
}

// settleInstances lists the instances of a suspended account, and stops them if stop is set.
func (s *Server) settleInstances(ctx context.Context, a cloud.Account, stop bool) (Suspension, error) {
	// An instance can't be stopped before it has run once, and each launch has a deadline.
	for {
		out, launching, err := s.suspendInstances(ctx, a, stop)
		if err != nil || !launching || !clock.Sleep(ctx, s.DB.Clock(), time.Second) {
			return out, err
		}
	}
}

func (s *Server) suspendInstances(
	ctx context.Context, a cloud.Account, stop bool,
) (out Suspension, launching bool, err error) {
	out = Suspension{Account: a.Name, GoOn: map[string]string{}}
	err = s.DB.Write(ctx, func(tx store.Tx) error {
		databases, err := rds.Databases.List(ctx, tx, a.ID)
		if err != nil {
			return err
		}
		for _, d := range databases {
			if len(d.Members) > 0 && !d.Stopped && !d.Deleting {
				out.Databases, out.DatabasesStop = append(out.Databases, d.ARN()), d.Suspended
			}
		}
		all, err := ec2.Instances.List(ctx, tx, a.ID)
		for _, i := range all {
			if i.Ending() || i.State == cloud.Stopped && !stop {
				continue
			}
			if !stop {
				out.GoOn[i.ID] = ""
				continue
			}
			switch err := ec2.StopInstance(ctx, tx, &i, false, new(ec2.SuspensionReason)); {
			case err == nil && i.State == cloud.Stopped:
			case err == nil:
				out.Stopping = append(out.Stopping, i.ID)
			case cloud.FaultCode(err) != "":
				out.GoOn[i.ID] = errorOf(err).Message
				launching = launching || i.State == cloud.Pending
			default:
				return err
			}
		}
		return err
	})
	return out, launching, err
}

// resume answers POST /accounts/{name}/resume.
func (s *Server) resume(r *http.Request) (cloud.Account, error) {
	return s.setSuspended(audited(r, "ResumeAccount"), r.PathValue("name"), store.Resumed)
}

func (s *Server) setSuspended(ctx context.Context, name string, order store.Suspension) (a cloud.Account, err error) {
	err = s.DB.Write(ctx, func(tx store.Tx) (err error) {
		if a, err = findActive(ctx, tx.Rx, name); err != nil {
			return err
		}
		return errors.Join(tx.SetSuspension(ctx, &a, order), tx.Audit(ctx))
	})
	if err != nil {
		return a, err
	}
	return a, s.Suspended(context.WithoutCancel(ctx))
}
