package admin

import (
	"context"
	"errors"
	"math"
	"net/http"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// A Task is something that takes its time.
type Task = ec2.Task

// listTasks answers GET /tasks.
func (s *Server) listTasks(r *http.Request) (all []Task, err error) {
	err = s.DB.Read(r.Context(), func(rx store.Rx) error {
		all, err = s.tasks(r.Context(), rx)
		return err
	})
	return all, err
}

// tasks returns all work in progress.
func (s *Server) tasks(ctx context.Context, rx store.Rx) ([]Task, error) {
	all, err := ec2.Tasks(ctx, rx)
	if err != nil {
		return nil, err
	}
	for _, zone := range s.Clusters() {
		set, err1 := ec2.PoolsOf(ctx, rx, zone)
		volumes, err2 := ec2.MovingVolumes(ctx, rx, zone, math.MaxInt32)
		if err := errors.Join(err1, err2); err != nil {
			return nil, err
		}
		for _, v := range volumes {
			all = append(all, moveTask(set, v))
		}
	}
	return all, nil
}

func moveTask(set ec2.PoolSet, v cloud.Volume) Task {
	m := describeMove(set, v)
	t := Task{ID: v.ID, Account: v.AccountID, What: "move to the pool " + m.To, Percent: v.Move.Percent()}
	if m.To == "" {
		t.What = "move between pools"
	}
	if m.State != MoveCopying {
		t.What += " (" + m.State + ")"
	}
	return t
}
