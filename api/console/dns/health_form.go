package dns

import (
	"slices"
	"strings"

	"eucad/api/console/cache"
	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/textfield"
	"eucad/api/console/ui"
	"eucad/api/query"
	"eucad/api/route53/wire"
	"eucad/api/service"
)

// checkFields returns the fields for what can be changed in a health check of c's type.
func checkFields(r *page.Request, c *wire.HealthCheckConfig) (fields []ui.Field, err error) {
	add := func(name, label, help string, value *string) {
		f := ui.Field{Name: name, Label: label, Help: help, Causes: []string{name}, Required: name == "SearchString"}
		fields = append(fields, textfield.With(f, query.Val(value)))
	}
	if *c.Type == calculated {
		children := ui.Field{Name: "Child", Label: "Children", Type: ui.Checkboxes, Values: c.ChildHealthChecks}
		children.Options, err = childOptions(r)
		fields = append(fields, lookup.Limit(children),
			numberField("HealthThreshold", "Children that must be healthy", c.HealthThreshold))
	} else {
		add("IPAddress", "IP address", "A public address. Without one, the host name is resolved.", c.IPAddress)
		add("FullyQualifiedDomainName", "Host name", "", c.FullyQualifiedDomainName)
		fields = append(fields, numberField("Port", "Port", c.Port),
			numberField("FailureThreshold", "Failure threshold", c.FailureThreshold))
	}
	if strings.HasPrefix(*c.Type, "HTTP") {
		add("ResourcePath", "Path", "", c.ResourcePath)
	}
	if strings.HasSuffix(*c.Type, "MATCH") {
		add("SearchString", "Search string", "The first 5,120 bytes of the body must contain it.", c.SearchString)
	}
	return append(fields, checkbox("Inverted", "Invert the result", c.Inverted),
		checkbox("Disabled", "Disable the check, which then counts as healthy", c.Disabled)), err
}

func postedCheck(r *page.Request) *wire.HealthCheckConfig {
	c := &wire.HealthCheckConfig{Type: new(r.Value("CheckType")), IPAddress: new(r.Value("IPAddress")),
		FullyQualifiedDomainName: new(r.Value("FullyQualifiedDomainName")), ResourcePath: new(r.Value("ResourcePath")),
		SearchString: new(r.Text("SearchString")), ChildHealthChecks: append([]string{}, r.Values("Child")...),
		Inverted: new(r.Checked("Inverted")), Disabled: new(r.Checked("Disabled"))}
	return r.Bind(c, "Port", "FailureThreshold", "HealthThreshold", "RequestInterval")
}

func createCheckForm(r *page.Request) (*ui.Page, error) {
	fixed := []ui.Field{{Name: "CheckType", Label: "Type", Type: ui.Select, Value: "HTTP",
		Options: ui.Options("HTTP", "HTTPS", "HTTP_STR_MATCH", "HTTPS_STR_MATCH", "TCP", calculated)}}
	kind := lookup.Entered(r, fixed[0])
	if kind != calculated {
		fixed = append(fixed, ui.Field{Name: "RequestInterval", Label: "Interval in seconds", Type: ui.Select,
			Options: ui.Options("30", "10")})
	}
	fields, err := checkFields(r,
		&wire.HealthCheckConfig{Type: &kind, FailureThreshold: new(int64(3)), HealthThreshold: new(int64(1))})
	return &ui.Page{Title: "Create health check", Parent: Checks.list(), Form: &ui.Form{Submit: "Create", Dynamic: true,
		Permission: "route53:CreateHealthCheck", Fields: append(fixed, fields...)}}, err
}

func createCheck(r *page.Request) (page.Outcome, error) {
	out, err := r.Call[wire.CreateHealthCheckOutput](
		&wire.CreateHealthCheckInput{CallerReference: reference(r), HealthCheckConfig: postedCheck(r)})
	if err != nil {
		return page.Outcome{}, err
	}
	return page.Done(Checks.URL(*out.HealthCheck.Id), "Created the health check."), nil
}

func editCheckForm(r *page.Request) (*ui.Page, error) {
	h, err := getCheck(r)
	if err != nil {
		return nil, err
	}
	fields, err := checkFields(r, h.HealthCheckConfig)
	return &ui.Page{Title: "Edit health check", Parent: CheckLink(h),
		Form: &ui.Form{Submit: "Save", Permission: "route53:UpdateHealthCheck", Fields: fields}}, err
}

func editCheck(r *page.Request) (page.Outcome, error) {
	c := postedCheck(r)
	return page.Done(Checks.URL(*pathID(r)), "Saved the health check."), r.Exec(&wire.UpdateHealthCheckInput{
		HealthCheckId: pathID(r), IPAddress: c.IPAddress, FullyQualifiedDomainName: c.FullyQualifiedDomainName,
		Port: c.Port, ResourcePath: c.ResourcePath, SearchString: c.SearchString, FailureThreshold: c.FailureThreshold,
		ChildHealthChecks: c.ChildHealthChecks, HealthThreshold: c.HealthThreshold, Inverted: c.Inverted,
		Disabled: c.Disabled})
}

func deleteCheckForm(r *page.Request) (*ui.Page, error) {
	h, err := getCheck(r)
	if err != nil {
		return nil, err
	}
	return ui.Confirmation{Verb: "Delete", What: "this health check", Parent: CheckLink(h),
		Permission: "route53:DeleteHealthCheck", Effect: "Records that use it will always count as healthy."}.Page(), nil
}

func deleteCheck(r *page.Request) (page.Outcome, error) {
	return page.Done(Checks.path, "Deleted the health check."),
		r.Exec(&wire.DeleteHealthCheckInput{HealthCheckId: pathID(r)})
}

var childOptions = lookup.CachedChoices("endpoints' health checks", cache.Tables("route53_health_check"),
	func(r *page.Request) ([]ui.Option, error) {
		all, err := ListChecks(r)
		all = slices.DeleteFunc(all, func(h wire.HealthCheck) bool { return *h.HealthCheckConfig.Type == calculated })
		return service.Convert(all, checkOption), err
	})
