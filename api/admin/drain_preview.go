package admin

import (
	"net/http"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
)

// previewDrain answers GET /nodes/{name}/drain/preview, which takes the parameters of a drain and changes nothing.
func (s *Server) previewDrain(r *http.Request) ([]cloud.DrainStep, error) {
	ctx, name := r.Context(), r.PathValue("name")
	var residents []Resident
	err := s.DB.Read(ctx, func(rx store.Rx) (err error) {
		if _, err = findNode(ctx, rx, name); err == nil {
			residents, err = residentsOf(ctx, rx, name)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	instances, err := s.PreviewDrain(ctx, name, drainMode(r))
	steps := append([]cloud.DrainStep{}, instances...)
	for _, other := range residents {
		if at := slices.IndexFunc(instances, func(step cloud.DrainStep) bool { return step.ID == other.ID }); at >= 0 {
			steps[at].Account = other.Account // the tenant of a service guest
			continue
		}
		step := cloud.DrainStep{ID: other.ID, Account: other.Account, Action: cloud.ActionWait, Why: "it " + other.What}
		if cloud.ResourceType(other.ID) == "volume" {
			step.Action = cloud.ActionStay
		}
		steps = append(steps, step)
	}
	return steps, err
}
