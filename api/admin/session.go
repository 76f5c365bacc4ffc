package admin

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"

	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/module/console"
)

// A Revocation names the account whose sessions were revoked.
type Revocation struct {
	Account string `json:"account"`
	Name    string `json:"name"`
	Work    []Work `json:"work"` // what has stopped comes first
}

// Work is background work of that account, or work that its sessions have requested in another one.
type Work struct {
	Account string   `json:"account"` // its name
	Kind    string   `json:"kind"`
	Name    string   `json:"name"`
	Targets []string `json:"targets,omitempty"` // where it sends data
	Stopped bool     `json:"stopped"`
	Key     string   `json:"key,omitempty"` // the access key that requested it; the work continues while that is active
}

// revokeSessions answers POST /accounts/{name}/revoke-sessions.
func (s *Server) revokeSessions(r *http.Request) (out Revocation, err error) {
	ctx := audited(r, "RevokeSessions")
	err = s.DB.Write(ctx, func(tx store.Tx) error {
		a, err := findActive(ctx, tx.Rx, r.PathValue("name"))
		if err != nil {
			return err
		}
		logins, err := console.Sessions.List(ctx, tx, a.ID)
		for i := 0; err == nil && i < len(logins); i++ {
			err = console.Sessions.Delete(ctx, tx, logins[i])
		}
		if err != nil {
			return err
		}
		out, a.SessionEpoch = Revocation{Account: a.ID, Name: a.Name}, rand.Text()
		return errors.Join(store.Accounts.Put(ctx, tx, a), tx.Audit(ctx))
	})
	if err != nil {
		return out, err
	}
	// The list has its own transaction, so that a damaged row cannot prevent a revocation.
	err = s.DB.Read(ctx, func(rx store.Rx) (err error) {
		out.Work, err = s.listWork(ctx, rx, out.Account)
		return err
	})
	if err != nil {
		err = fmt.Errorf("the sessions are revoked, but their background work cannot be listed: %w; run eucad check", err)
	}
	return out, err
}

// listWork returns the Work of a Revocation.
func (s *Server) listWork(ctx context.Context, rx store.Rx, revoked string) ([]Work, error) {
	stopped, running := []Work{}, []Work{}
	accounts, err := rx.Tenants(ctx)
	for _, a := range accounts {
		found, err := s.workOf(ctx, rx, a.ID)
		if err != nil {
			return nil, err
		}
		for _, w := range found {
			origin := query.Val(w.Origin)
			if _, requested := origin.Epochs[revoked]; !requested && a.ID != revoked {
				continue
			}
			item := Work{Account: a.Name, Kind: w.Kind, Name: w.Name, Targets: w.Targets, Key: origin.AccessKey}
			err := service.CheckOrigin(ctx, rx, w.Origin)
			switch item.Stopped = errors.Is(err, service.ErrRevoked); {
			case item.Stopped:
				stopped = append(stopped, item)
			case err == nil:
				running = append(running, item)
			default:
				return nil, err
			}
		}
	}
	return append(stopped, running...), err
}

func (s *Server) workOf(ctx context.Context, rx store.Rx, account string) (all []service.Work, _ error) {
	for _, svc := range s.Services {
		if svc.Work == nil {
			continue
		}
		found, err := svc.Work(ctx, rx, account)
		if err != nil {
			return nil, fmt.Errorf("%s of account %s: %w", svc.Title, account, err)
		}
		all = append(all, found...)
	}
	return all, nil
}
