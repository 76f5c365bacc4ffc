package admin

import (
	"net/http"

	"eucad/store"
	"eucad/store/module/ec2"
)

// A Task is something that takes its time.
type Task = ec2.Task

// listTasks answers GET /tasks.
func (s *Server) listTasks(r *http.Request) (all []Task, err error) {
	err = s.DB.Read(r.Context(), func(rx store.Rx) error {
		all, err = ec2.Tasks(r.Context(), rx)
		return err
	})
	return all, err
}
