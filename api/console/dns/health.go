package dns

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strings"

	"eucad/api/console/cache"
	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/query"
	"eucad/api/route53/wire"
	"eucad/api/service"
)

const calculated = "CALCULATED"

// ListChecks returns the account's health checks.
func ListChecks(r *page.Request) ([]wire.HealthCheck, error) {
	return page.Items(r, page.Collection[wire.HealthCheck]{Name: "health checks", Table: "route53_health_check",
		Key:  func(x *wire.HealthCheck) (id, order string) { return *x.Id, "" },
		List: func([]string) ([]wire.HealthCheck, error) { return readChecks(r) }})
}

func readChecks(r *page.Request) ([]wire.HealthCheck, error) {
	return r.All(&wire.ListHealthChecksInput{},
		func(out *wire.ListHealthChecksOutput) []wire.HealthCheck { return out.HealthChecks })
}

func getCheck(r *page.Request) (*wire.HealthCheck, error) {
	out, err := r.Call[wire.GetHealthCheckOutput](&wire.GetHealthCheckInput{HealthCheckId: pathID(r)})
	return out.HealthCheck, err
}

// CheckLink returns a link that says what a health check checks.
func CheckLink(h *wire.HealthCheck) ui.Value {
	c := h.HealthCheckConfig
	if *c.Type == calculated {
		return ui.Link(fmt.Sprintf("%d of %d health checks", *c.HealthThreshold, len(c.ChildHealthChecks)), Checks.URL(*h.Id))
	}
	scheme, _, _ := strings.Cut(strings.ToLower(*c.Type), "_")
	host := net.JoinHostPort(*cmp.Or(c.IPAddress, c.FullyQualifiedDomainName), fmt.Sprint(*c.Port))
	return ui.Link(scheme+"://"+host+query.Val(c.ResourcePath), Checks.URL(*h.Id))
}

func checkOption(h *wire.HealthCheck) ui.Option {
	return ui.Option{Value: *h.Id, Label: CheckLink(h).Text + " (" + *h.Id + ")"}
}

var checkOptions = lookup.CachedChoices("health checks", cache.Tables("route53_health_check"),
	func(r *page.Request) ([]ui.Option, error) {
		all, err := ListChecks(r)
		return service.Convert(all, checkOption), err
	})

func observations(r *page.Request, id *string) ([]wire.HealthCheckObservation, error) {
	out, err := r.Call[wire.GetHealthCheckStatusOutput](&wire.GetHealthCheckStatusInput{HealthCheckId: id})
	return out.HealthCheckObservations, err
}

// endpointStatus sums up what the checkers see, before any inversion.
func endpointStatus(r *page.Request, h *wire.HealthCheck) ui.Value {
	switch c := h.HealthCheckConfig; {
	case *c.Disabled:
		return ui.Badge("Disabled", ui.Neutral)
	case *c.Type == calculated:
		return ui.Value{}
	}
	all, err := observations(r, h.Id)
	failing := 0
	for _, o := range all {
		if strings.HasPrefix(*o.StatusReport.Status, "Failure") {
			failing++
		}
	}
	switch {
	case err != nil:
		return ui.Badge("Unknown", ui.Neutral)
	case len(all) == 0:
		return ui.Badge("Not checked yet", ui.Busy)
	case failing == 0:
		return ui.Badge("Responding", ui.Good)
	case failing < len(all):
		return ui.Badge("Partly failing", ui.Warning)
	}
	return ui.Badge("Failing", ui.Bad)
}

func checkList(r *page.Request) (*ui.Page, error) {
	create := r.Action("Create health check", "/health-checks/create", "route53:CreateHealthCheck")
	t := ui.Table{Label: Checks.title, Columns: []string{"Checks", "Type", "Endpoint", "Inverted"},
		Empty: ui.Empty{Text: "No health checks yet. They keep failed endpoints out of DNS answers.",
			Actions: []ui.Action{create}}}
	read := func(rows *page.Rows) error {
		all, err := ListChecks(r)
		for _, h := range all {
			link, c := CheckLink(&h), h.HealthCheckConfig
			link.Note = *h.Id
			rows.Add(*h.Id, link, ui.Text(*c.Type), endpointStatus(r, &h), ui.YesNo(*c.Inverted))
		}
		return err
	}
	t, listed, err := r.Paged(t, page.Listing{Read: read, Filters: []string{"Endpoint"},
		Watch: cache.Tables("route53_health_check", "route53_status")})
	return &ui.Page{Title: Checks.title, Live: listed.Count <= page.PageSize, Body: []ui.Component{t},
		Actions: []ui.Action{create.As(ui.Primary)}}, err
}

func checkDetail(r *page.Request) (*ui.Page, error) {
	h, err := getCheck(r)
	if err != nil {
		return nil, err
	}
	c, link := h.HealthCheckConfig, CheckLink(h)
	var d ui.Details
	var reports []ui.Component
	d.Add("ID", ui.Mono(*h.Id))
	d.Add("Type", ui.Text(*c.Type))
	d.Add("Inverted", ui.YesNo(*c.Inverted))
	if *c.Type == calculated {
		children := service.Convert(c.ChildHealthChecks, func(id *string) ui.Value { return Checks.link(*id) })
		d.Add("Children", ui.List(children...))
	} else {
		d.Add("Host name", ui.Text(query.Val(c.FullyQualifiedDomainName)))
		d.Add("Search string", ui.Text(query.Val(c.SearchString)))
		d.Add("Interval", ui.Textf("%d seconds", *c.RequestInterval))
		d.Add("Failure threshold", ui.Number(*c.FailureThreshold))
		current, err1 := observations(r, h.Id)
		failures, err2 := r.Call[wire.GetHealthCheckLastFailureReasonOutput](
			&wire.GetHealthCheckLastFailureReasonInput{HealthCheckId: h.Id})
		reports = []ui.Component{observationSection("Status", current, err1),
			observationSection("Last failures", failures.HealthCheckObservations, err2)}
	}
	return &ui.Page{Title: link.Text, Parent: Checks.list(), Status: endpointStatus(r, h), Live: true,
		Body: slices.Concat([]ui.Component{ui.Box("Details", d)}, reports, []ui.Component{Checks.tagSection(r)}),
		Actions: []ui.Action{r.Action("Edit", link.URL+"/edit", "route53:UpdateHealthCheck").As(ui.Primary),
			r.Action("Delete", link.URL+"/delete", "route53:DeleteHealthCheck").As(ui.Danger)}}, nil
}

func observationSection(title string, all []wire.HealthCheckObservation, err error) ui.Section {
	if err != nil {
		return ui.Box(title, ui.Failed(err))
	}
	t := ui.Table{Label: title, Columns: []string{"Checker", "Result", "Since"}, Empty: ui.Empty{Text: "None reported."}}
	for _, o := range all {
		t.Add("", ui.Mono(query.Val(o.IPAddress)), ui.Text(*o.StatusReport.Status), ui.Time(*o.StatusReport.CheckedTime))
	}
	return ui.Box(title, t)
}
