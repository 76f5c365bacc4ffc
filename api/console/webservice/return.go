package webservice

import (
	"cmp"

	autoscaling "eucad/api/autoscaling/wire"
	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/scaling"
	"eucad/api/console/ui"
)

// firstVersion is that of the launch template with which the stack has created the service.
const firstVersion = "1"

// returnActions has the button that undoes a finished release, if there is one.
func returnActions(r *page.Request, s *service, g *autoscaling.AutoScalingGroup, h *scaling.Health) []ui.Action {
	version, settled := h.Previous()
	version = cmp.Or(version, firstVersion)
	if _, running := scaling.TemplateOf(g); !settled || version == running {
		return nil
	}
	return []ui.Action{r.Action("Return to version "+version,
		page.URL("/web-services/return", "name", *s.StackId, "version", version), "autoscaling:StartInstanceRefresh")}
}

func readGroup(r *page.Request) (*service, *autoscaling.AutoScalingGroup, error) {
	s, err := fromURL(r)
	if err != nil {
		return nil, nil, err
	}
	g, err := scaling.Find(r, s.physical(groupID))
	return s, g, err
}

func returnForm(r *page.Request) (*ui.Page, error) {
	s, g, err := readGroup(r)
	if err != nil {
		return nil, err
	}
	occupied := scaling.Occupied(r, g)
	return ui.Confirmation{Verb: "Return", What: "to version " + r.Value("version"),
		Parent: lookup.ServiceLink(*s.StackId), Permission: "autoscaling:StartInstanceRefresh",
		Body: []ui.Component{occupied}, Refused: occupied != nil,
		Effect: "This replaces the instances step by step, as a release does. The other versions are kept."}.Page(), nil
}

func returnToVersion(r *page.Request) (page.Outcome, error) {
	s, g, err := readGroup(r)
	if err != nil {
		return page.Outcome{}, err
	}
	version := r.Value("version")
	if version == "" { // the API would take the default version
		return page.Outcome{}, page.ErrNotFound
	}
	return page.Done(lookup.ServiceLink(*s.StackId).URL, "Started the rollout of version %s.", version),
		scaling.RollOut(r, g, version)
}
