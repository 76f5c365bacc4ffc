package database

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"al.essio.dev/pkg/shellescape"

	"eucad/api/console/page"
	"eucad/api/console/tagform"
	"eucad/api/console/ui"
	"eucad/api/query"
	"eucad/api/rds/wire"
)

func detail(r *page.Request, d *database) *ui.Page {
	p := d.tab(append(d.problems(), d.endpoint(r), d.clients(r))...)
	if d.kind == Cluster {
		p.Body = append(p.Body, d.members(r))
	}
	p.Body = append(p.Body, ui.Box("Configuration", d.configuration(r)),
		d.kind.tagEditor().Section(r, d.name, tagform.From(d.tags), nil))
	p.Actions = d.actions(r)
	return p
}

func (d *database) actions(r *page.Request) (all []ui.Action) {
	add := func(label, path, permission string) { all = append(all, r.Action(label, d.url(path), permission)) }
	switch {
	case d.status == "deleting":
		return nil
	case d.status == "stopped" && d.cluster == "":
		all = append(all, r.Action("Start", d.url("start"), d.permission("Start")).Immediate().As(ui.Primary))
	case d.status != "creating":
		add("Edit", "edit", d.permission("Modify"))
		if d.kind == Instance {
			add("Reboot", "reboot", "rds:RebootDBInstance")
		}
		if d.multiAZ && d.cluster == "" {
			add("Fail over", "fail-over", d.failOverPermission())
		}
		if d.origin() == "" {
			add("Stop", "stop", d.permission("Stop"))
		}
	}
	return append(all, r.Action("Delete", d.url("delete"), d.permission("Delete")).As(ui.Danger))
}

// problems explains the status.
func (d *database) problems() (notices []ui.Component) {
	if len(d.instances) == 0 && d.status != "deleting" {
		return []ui.Component{ui.Notice{Tone: ui.Warning, Title: "The cluster has no instances",
			Text: "It keeps its data, but takes no connections until you add one."}}
	}
	for n := range d.instances {
		i := &d.instances[n]
		for _, s := range i.StatusInfos {
			if !query.Val(s.Normal) {
				notices = append(notices, ui.Notice{Tone: ui.Warning, Text: query.Val(s.Message),
					Title: *i.DBInstanceIdentifier + ": " + query.Val(s.Status)})
			}
		}
		if items := pending(i); items != nil {
			notices = append(notices,
				ui.Notice{Tone: ui.Neutral, Title: "Pending changes of " + *i.DBInstanceIdentifier, Items: items})
		}
	}
	return notices
}

func pending(i *wire.DBInstance) (items []ui.Value) {
	add := func(waits bool, label string, value any) {
		if waits {
			items = append(items, ui.Textf("%s: %v", label, value))
		}
	}
	p := query.Val(i.PendingModifiedValues)
	add(p.DBInstanceClass != nil, classLabel, query.Val(p.DBInstanceClass))
	add(p.AllocatedStorage != nil, storageLabel, query.Val(p.AllocatedStorage))
	add(p.MultiAZ != nil, multiAZLabel, ui.YesNo(query.Val(p.MultiAZ)).Text)
	add(p.BackupRetentionPeriod != nil, retentionLabel, query.Val(p.BackupRetentionPeriod))
	add(p.EngineVersion != nil, "Version", query.Val(p.EngineVersion))
	for _, g := range i.DBParameterGroups {
		add(query.Val(g.ParameterApplyStatus) == "pending-reboot", "After a reboot", "its new parameters")
	}
	return items
}

func (d *database) endpoint(r *page.Request) ui.Section {
	var details ui.Details
	details.Add("Host name", ui.Mono(d.host))
	if d.readerHost != "" {
		details.Add("Reader endpoint", ui.Mono(d.readerHost))
	}
	details.Add("Port", ui.Number(d.port))
	details.Add("Master user", ui.Mono(d.user))
	s := ui.Box("Endpoint", details, ui.Code{Label: "Log in from an instance that can connect", Text: d.command()})
	switch {
	case d.secret != "":
		s.Actions = []ui.Action{r.Action("Show password", page.URL("/secrets/detail", "name", d.secret,
			"stage", "AWSCURRENT"), "secretsmanager:GetSecretValue").Immediate()}
		s.Body = append(s.Body, ui.Code{Label: "Programs get the password from Secrets Manager",
			Text: "aws secretsmanager get-secret-value --query SecretString --output text \\\n  --secret-id " +
				shellescape.Quote(d.secret)})
	case d.origin() != "":
		s.Body = append(s.Body, ui.Paragraph("The password is that of "+d.origin()+"."))
	default:
		s.Body = append(s.Body, ui.Paragraph("Secrets Manager does not keep the password. A restored database has "+
			"the one that its source had at that time. If you have lost it, choose Edit to get a new one."))
	}
	return s
}

// command returns one that asks for the password.
func (d *database) command() string {
	if isPostgres(d.engine) {
		return "psql " + shellescape.Quote(fmt.Sprintf("host=%s port=%d user=%s dbname=%s sslmode=require",
			d.host, d.port, d.user, cmp.Or(d.firstDatabase, "postgres")))
	}
	words := []string{"mysql", "-h", d.host, "-P", strconv.FormatInt(d.port, 10), "-u", d.user, "-p"}
	if d.firstDatabase != "" {
		words = append(words, d.firstDatabase)
	}
	return shellescape.QuoteCommand(words)
}

func isPostgres(engine string) bool { return strings.Contains(engine, "postgres") }

func (d *database) configuration(r *page.Request) (c ui.Details) {
	i := d.first()
	c.Add("Engine", ui.Text(d.engine+" "+d.version))
	if d.cluster != "" {
		c.Add("Cluster", Cluster.Link(d.cluster))
	}
	if d.source != "" {
		c.Add("Read replica of", Instance.Link(d.source))
	}
	if d.kind == Instance {
		c.Add(classLabel, ui.Text(query.Val(i.DBInstanceClass)))
		c.Add("Zone", ui.Text(query.Val(i.AvailabilityZone)))
	}
	if d.kind == Instance && d.cluster == "" {
		standby := ui.YesNo(d.multiAZ)
		if i.SecondaryAvailabilityZone != nil {
			standby.Note = "The standby is in " + *i.SecondaryAvailabilityZone + "."
		}
		c.Add(multiAZLabel, standby)
		c.Add("Storage", ui.Bytes(query.Val(i.AllocatedStorage)<<30))
	}
	if d.cluster == "" {
		c.Add(retentionLabel, ui.Number(d.retentionDays))
		c.Add(protectionLabel, ui.YesNo(d.protected))
	}
	c.Add("Encrypted", ui.YesNo(d.encrypted))
	c.Add("Public", ui.YesNo(query.Val(i.PubliclyAccessible)))
	c.Add("VPC", ui.Resource(d.vpc()))
	c.Add("Subnet group", ui.Text(d.subnets))
	var groups ui.Value
	for _, id := range d.groups {
		groups.Items = append(groups.Items, ui.Resource(id))
	}
	c.Add("Security groups", groups)
	c.Add("Parameter group", ui.Text(query.Val(d.parameters)))
	c.Add("Maintenance window", ui.Text(d.maintenance+" UTC"))
	c.Add("Created", ui.Time(d.created))
	c.Add("ARN", ui.Mono(d.kind.arnOf(r, d.name)))
	return c
}
