package balancer

import (
	"cmp"
	"strconv"

	"eucad/api/console/page"
	"eucad/api/console/ui"
	classic "eucad/api/elb/wire"
	"eucad/api/elbv2/wire"
	"eucad/api/query"
)

// checkSection shows the fields of a health check. Their form is below list.
func checkSection(r *page.Request, fields []ui.Field, list ui.Value, action string) ui.Section {
	var d ui.Details
	for _, f := range fields {
		d.Add(f.Label, ui.Text(f.Value))
	}
	return ui.Section{Title: "Health check", Body: []ui.Component{d},
		Actions: []ui.Action{button(r, "Edit health check", list.URL+"/health-check", action)}}
}

func checkForm(r *page.Request, fields []ui.Field, action string) *ui.Page {
	return &ui.Page{Title: "Edit health check", Parent: Link(r.Value("name")),
		Form: &ui.Form{Submit: "Save", Permission: prefix + action, Dynamic: true, Fields: fields}}
}

// saveCheck sends the input that input makes from the fields of a form.
func saveCheck(r *page.Request, form page.Builder, input func([]ui.Field) any) (page.Outcome, error) {
	p, err := form(r)
	if err != nil {
		return page.Outcome{}, err
	}
	return page.Done(Link(r.Value("name")).URL, "Saved the health check."), r.Exec(input(p.Form.Fields))
}

// groupCheckFields returns the fields that a check with a protocol has, filled in from g.
func groupCheckFields(g *wire.TargetGroup, protocol string) []ui.Field {
	if ofFunction(g) {
		return []ui.Field{{Name: "HealthCheckEnabled", Label: "Enabled", Type: ui.Select,
			Value: strconv.FormatBool(query.Val(g.HealthCheckEnabled)), Options: ui.Options("true", "false")}}
	}
	fields := []ui.Field{
		{Name: "HealthCheckProtocol", Label: "Protocol", Type: ui.Select, Value: protocol,
			Options: ui.Options("HTTP", "HTTPS")},
		{Name: "HealthCheckPort", Label: "Port", Required: true, Value: *g.HealthCheckPort,
			Help: "A number, or traffic-port for each target's own.", Causes: []string{"health check port"}},
	}
	if !isHTTP(*g.Protocol) {
		fields[0].Options = ui.Options("TCP", "HTTP", "HTTPS")
	}
	if matcher := query.Val(g.Matcher); isHTTP(protocol) {
		codes := ui.Field{Name: "Matcher.HttpCode", Label: "Success codes", Value: query.Val(matcher.HttpCode),
			Causes: []string{"matcher '"}}
		if matcher.GrpcCode != nil {
			codes.Name, codes.Value = "Matcher.GrpcCode", *matcher.GrpcCode
		}
		fields = append(fields, ui.Field{Name: "HealthCheckPath", Label: "Path", Required: true,
			Value: cmp.Or(query.Val(g.HealthCheckPath), "/")}, codes)
	}
	return append(fields,
		number("HealthCheckIntervalSeconds", "Interval in seconds", *g.HealthCheckIntervalSeconds),
		number("HealthCheckTimeoutSeconds", "Timeout in seconds", *g.HealthCheckTimeoutSeconds),
		number("HealthyThresholdCount", "Healthy threshold", *g.HealthyThresholdCount),
		number("UnhealthyThresholdCount", "Unhealthy threshold", *g.UnhealthyThresholdCount))
}

func groupCheckForm(r *page.Request) (*ui.Page, error) {
	g, err := named(r, readGroups)
	if err != nil {
		return nil, err
	}
	protocol := cmp.Or(r.PostFormValue("HealthCheckProtocol"), query.Val(g.HealthCheckProtocol))
	return checkForm(r, groupCheckFields(g, protocol), "ModifyTargetGroup"), nil
}

func setGroupCheck(r *page.Request) (page.Outcome, error) {
	return saveCheck(r, groupCheckForm, func(fields []ui.Field) any {
		return bind(r, &wire.ModifyTargetGroupInput{TargetGroupArn: r.Optional("name")}, fields)
	})
}

func classicCheckFields(c *classic.HealthCheck) []ui.Field {
	return []ui.Field{
		{Name: "HealthCheck.Target", Label: "Target", Required: true, Value: *c.Target, Causes: []string{"Target"},
			Help: "For example TCP:80 or HTTP:80/health."},
		number("HealthCheck.Interval", "Interval in seconds", *c.Interval),
		number("HealthCheck.Timeout", "Timeout in seconds", *c.Timeout),
		number("HealthCheck.HealthyThreshold", "Healthy threshold", *c.HealthyThreshold),
		number("HealthCheck.UnhealthyThreshold", "Unhealthy threshold", *c.UnhealthyThreshold),
	}
}

func classicCheckForm(r *page.Request) (*ui.Page, error) {
	lb, err := named(r, readClassic)
	if err != nil {
		return nil, err
	}
	return checkForm(r, classicCheckFields(lb.HealthCheck), "ConfigureHealthCheck"), nil
}

func setClassicCheck(r *page.Request) (page.Outcome, error) {
	return saveCheck(r, classicCheckForm, func(fields []ui.Field) any {
		return bind(r, &classic.ConfigureHealthCheckInput{LoadBalancerName: r.Optional("name")}, fields)
	})
}
