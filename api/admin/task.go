package admin

import (
	"net/http"

	"eucad/store"
)

// A Task is something that takes its time.
type Task = store.Task

// listTasks answers GET /tasks.
func (s *Server) listTasks(r *http.Request) (all []Task, err error) {
	err = s.DB.Read(r.Context(), func(rx store.Rx) error {
		all, err = rx.Tasks(r.Context())
		return err
	})
	return all, err
}
