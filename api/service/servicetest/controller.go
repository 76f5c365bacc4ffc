package servicetest

import (
	"context"
	"slices"

	"eucad/api/service"
	"eucad/store"
)

// StepController takes one step of each item that is due in the named controller, without waiting for the runner.
func (s *Site) StepController(name string) {
	s.t.Helper()
	var all []service.Controller
	for _, one := range s.FrontEnd().Services() {
		all = append(all, one.Controllers...)
	}
	c := all[slices.IndexFunc(all, func(c service.Controller) bool { return c.Name == name })]
	var due []store.Due
	s.Must(s.Read(s.t.Context(), func(ctx context.Context, rx store.Rx) (err error) {
		due, err = c.Due(ctx, rx)
		due = slices.DeleteFunc(due, func(item store.Due) bool { return item.At.After(rx.Now()) })
		return err
	}))
	for _, item := range due {
		s.Must(c.Step(s.t.Context(), item))
	}
}
