package dns

import (
	"cmp"
	"slices"
	"strings"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/textfield"
	"eucad/api/console/ui"
	"eucad/api/query"
	"eucad/api/route53/wire"
	"eucad/api/service"
	"eucad/net/dns/record"
	"eucad/store/cloud"
)

const (
	recordTypes = "A AAAA CAA CNAME DS HTTPS MX NAPTR NS PTR SOA SPF SRV SSHFP SVCB TLSA TXT"

	// balancerZoneID is AWS's for us-east-1. The API finds a load balancer by its name alone.
	balancerZoneID = "Z35SXDOTRQ7X7K"
)

func createRecordForm(r *page.Request) (*ui.Page, error) {
	return recordForm(r, "Create record", &wire.ResourceRecordSet{Type: new("A")})
}

func editRecordForm(r *page.Request) (*ui.Page, error) {
	s, err := findRecord(r)
	if err != nil {
		return nil, err
	}
	return recordForm(r, "Edit record", s)
}

func recordForm(r *page.Request, title string, s *wire.ResourceRecordSet) (*ui.Page, error) {
	return zoneForm(r, title, "", ui.Form{Submit: "Save", Permission: changeRecords, Dynamic: true,
		Fields: slices.Concat([]ui.Field{
			{Name: "RecordName", Label: "Name", Value: DisplayName(s.Name), Causes: []string{"not permitted", "already exists"},
				Help: "Such as www, * or a full name. Leave it empty for the zone's own name."},
			{Name: "RecordType", Label: "Type", Type: ui.Select, Value: *s.Type,
				Options: ui.Options(strings.Fields(recordTypes)...)},
		}, targetFields(r, s), routingFields(r, s))})
}

func valueLines(s *wire.ResourceRecordSet) string {
	return strings.Join(service.Convert(s.ResourceRecords, func(r *wire.ResourceRecord) string { return *r.Value }), "\n")
}

func targetFields(r *page.Request, s *wire.ResourceRecordSet) []ui.Field {
	choice := ui.Field{Name: "AnswerWith", Label: "Answer with", Type: ui.Select, Value: "Values",
		Options: ui.Options("Values", "Alias")}
	if s.AliasTarget != nil {
		choice.Value = "Alias"
	}
	if alias := query.Val(s.AliasTarget); lookup.Entered(r, choice) == "Alias" {
		return []ui.Field{choice,
			{Name: "DNSName", Label: "Target", Required: true, Value: DisplayName(alias.DNSName), Causes: []string{"an alias"},
				Options: aliasTargets(r, s),
				Help:    "Choose or enter the DNS name of a load balancer, an interface endpoint or another record of this zone."},
			checkbox("EvaluateTargetHealth", "Evaluate the target's health", alias.EvaluateTargetHealth)}
	}
	return []ui.Field{choice,
		{Name: "Values", Label: "Values", Type: ui.TextArea, Required: true, Value: valueLines(s),
			Causes: []string{"Resource Record:", "one resource record"}, Help: "One on each line. Put text in double quotes."},
		numberField("TTL", "TTL in seconds", cmp.Or(s.TTL, new(int64(300))))}
}

func routingFields(r *page.Request, s *wire.ResourceRecordSet) []ui.Field {
	policy, _ := policyOf(s)
	fields := []ui.Field{{Name: "Routing", Label: "Routing policy", Type: ui.Select, Value: policy,
		Options: ui.Options(simple, weighted, failover, latency, multivalue)}}
	switch lookup.Entered(r, fields[0]) {
	case simple:
		return fields
	case weighted:
		fields = append(fields, numberField("Weight", "Weight", cmp.Or(s.Weight, new(int64(1)))))
	case latency:
		fields = append(fields, ui.Field{Name: "Region", Label: "Region", Required: true,
			Value: cmp.Or(query.Val(s.Region), r.Site.Region)})
	case failover:
		fields = append(fields, ui.Field{Name: "Failover", Label: "Role", Type: ui.Select, Value: query.Val(s.Failover),
			Options: ui.Options("PRIMARY", "SECONDARY")})
	}
	check := lookup.Choice(r, ui.Field{Name: "HealthCheck", Label: "Health check", Options: []ui.Option{{Label: "None"}}},
		checkOptions)
	lookup.Preset(&check, query.Val(s.HealthCheckId))
	return append(fields,
		textfield.With(ui.Field{Name: "SetIdentifier", Label: "Record ID", Required: true,
			Help: "It distinguishes records of the same name and type."}, query.Val(s.SetIdentifier)), check)
}

func createRecord(r *page.Request) (page.Outcome, error) {
	s, err := postedRecord(r, new(wire.ResourceRecordSet))
	if err != nil {
		return page.Outcome{}, err
	}
	return replace(r, nil, s, "Created")
}

func editRecord(r *page.Request) (page.Outcome, error) {
	old, err := findRecord(r)
	if err != nil {
		return page.Outcome{}, err
	}
	s, err := postedRecord(r, old)
	if err != nil {
		return page.Outcome{}, err
	}
	return replace(r, old, s, "Saved")
}

// qualify completes a name that is relative to the zone.
func qualify(name, zone string) string {
	switch {
	case name == "" || name == "@":
		return zone
	case strings.HasSuffix(name, ".") || strings.HasSuffix("."+strings.ToLower(name), "."+zone):
		return name
	}
	return name + "." + zone
}

// postedRecord returns the set in the form. What the user has not changed keeps its spelling in old.
func postedRecord(r *page.Request, old *wire.ResourceRecordSet) (*wire.ResourceRecordSet, error) {
	out, err := getZone(r)
	if err != nil {
		return nil, err
	}
	s := &wire.ResourceRecordSet{Name: new(qualify(r.Value("RecordName"), DisplayName(out.HostedZone.Name))),
		Type:             new(r.Value("RecordType")),
		MultiValueAnswer: service.Optional(r.Value("Routing") == multivalue),
		SetIdentifier:    service.Optional(textfield.Value(r, "SetIdentifier", query.Val(old.SetIdentifier))),
		HealthCheckId:    r.Optional("HealthCheck")}
	if old.SetIdentifier == nil && s.SetIdentifier == nil { // the form has no such field then
		s.HealthCheckId = old.HealthCheckId
	}
	switch {
	case r.Value("AnswerWith") == "Alias":
		if _, err := record.Normalize(r.Value("DNSName")); err != nil { // the API's error would not name the field
			return nil, page.Invalid("DNSName", "Enter a DNS name, such as www.example.com.")
		}
		s.AliasTarget = postedAlias(r, old.AliasTarget)
	case textfield.Unchanged(r, "Values", valueLines(old)):
		s.ResourceRecords = old.ResourceRecords
	default:
		for line := range strings.Lines(r.Text("Values")) {
			if line = strings.TrimSpace(line); line != "" {
				s.ResourceRecords = append(s.ResourceRecords, wire.ResourceRecord{Value: &line})
			}
		}
	}
	return r.Bind(s, "TTL", "Weight", "Failover", "Region"), nil
}

func postedAlias(r *page.Request, old *wire.AliasTarget) *wire.AliasTarget {
	target, zone := DisplayName(new(strings.ToLower(r.Value("DNSName")))), *pathID(r)
	switch {
	case old != nil && DisplayName(old.DNSName) == target:
		zone = *old.HostedZoneId
	case strings.HasSuffix(target, ".elb."+strings.ToLower(r.Site.Domain)):
		zone = balancerZoneID
	case strings.HasSuffix(target, cloud.EndpointDomain("", r.Site.Region)):
		zone = cloud.EndpointZoneID
	}
	return &wire.AliasTarget{DNSName: &target, HostedZoneId: &zone,
		EvaluateTargetHealth: new(r.Value("EvaluateTargetHealth") != "")}
}
