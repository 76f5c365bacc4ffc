package managed

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"eucad/api/service"
	"eucad/store"
	"eucad/store/module/ssm"
)

// allAgents is the item that forgets the agents of terminated instances.
var allAgents = store.Due{ID: "the agents"}

func (s *Server) historyController() service.Controller {
	return service.Controller{Name: "command history", Every: time.Hour, Step: s.sweep,
		Suspended: service.Wait, InDoubt: service.Wait,
		Due: func(ctx context.Context, rx store.Rx) ([]store.Due, error) {
			accounts, err := ssm.AccountsWithOldHistory(ctx, rx)
			return append(accounts, allAgents), err
		}}
}

// sweep forgets an account's expired history.
func (s *Server) sweep(ctx context.Context, item store.Due) (err error) {
	if item == allAgents {
		return s.sweepAgents(ctx)
	}
	for more := true; more && err == nil; {
		err = s.DB.Write(ctx, func(tx store.Tx) (err error) {
			more, err = ssm.ExpireHistory(ctx, tx, item.Account)
			return err
		})
	}
	return err
}

func (s *Server) sweepAgents(ctx context.Context) error {
	var gone []ssm.Agent
	err := s.DB.Read(ctx, func(rx store.Rx) (err error) {
		gone, err = s.goneAgents(ctx, rx)
		return err
	})
	for batch := range slices.Chunk(gone, 100) {
		err = cmp.Or(err, s.forgetAgents(ctx, batch))
	}
	return err
}

// goneAgents includes those of deleted accounts, which are only in memory.
func (s *Server) goneAgents(ctx context.Context, rx store.Rx) (gone []ssm.Agent, _ error) {
	s.mu.Lock()
	known := maps.Clone(s.agents)
	s.mu.Unlock()
	all, err := ssm.Agents.All(ctx, rx)
	for _, a := range all {
		delete(known, a.ID)
	}
	for _, a := range known {
		all = append(all, ssm.Agent{ID: a.instance, AccountID: a.account})
	}
	for _, a := range all {
		if _, exists, findErr := findInstance(ctx, rx, a.AccountID, a.ID); !exists && findErr == nil {
			gone = append(gone, a)
		}
	}
	return gone, err
}

func (s *Server) forgetAgents(ctx context.Context, gone []ssm.Agent) error {
	for _, a := range gone {
		s.linkOf(a.ID).Close()
		s.mu.Lock()
		delete(s.agents, a.ID)
		s.mu.Unlock()
	}
	return s.DB.Write(ctx, func(tx store.Tx) (err error) {
		for _, a := range gone {
			err = cmp.Or(err, a.Delete(ctx, tx))
		}
		return err
	})
}
