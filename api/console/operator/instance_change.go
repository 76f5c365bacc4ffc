package operator

import (
	"fmt"
	"slices"
	"time"

	"eucad/api/admin"
	"eucad/api/console/page"
	"eucad/api/console/ui"
)

func (p pages) migrateForm(r *page.Request) (*ui.Page, error) {
	i, link, err := p.instance(r)
	if err != nil {
		return nil, err
	}
	var nodes []admin.Node
	if err := p.get(r, "/nodes", &nodes); err != nil {
		return nil, err
	}
	options := []ui.Option{{Label: "Any node: the scheduling policy chooses"}}
	for _, n := range nodes {
		if (n.Zone == i.Zone || slices.Contains(n.Aliases, i.Zone)) && n.Name != i.Node {
			free := ui.Bytes(int64(max(n.Capacity.MemoryMiB-n.Used.MemoryMiB, 0)) << 20)
			options = append(options, ui.Option{Value: n.Name, Label: fmt.Sprintf("%s: %s, %s and %s free", n.Name,
				n.Status(), count(max(n.Capacity.CPUs-n.Used.CPUs, 0), "vCPU"), free.Text)})
		}
	}
	out := &ui.Page{Title: "Migrate " + link.Text, Parent: link}
	if i.MigrationObstacle == "" && len(options) == 1 {
		i.MigrationObstacle = "its zone " + i.Zone + " has no other node"
	}
	if i.MigrationObstacle != "" {
		out.Body = []ui.Component{ui.Notice{Tone: ui.Warning,
			Text: "The instance cannot be live-migrated: " + i.MigrationObstacle + "."}}
		return out, nil
	}
	out.Intro = "The guest keeps running while its memory is copied. If the migration fails, it stays on " + i.Node + "."
	out.Form = &ui.Form{Submit: "Migrate", Fields: []ui.Field{{Name: "to", Label: "Destination", Type: ui.Select,
		Options: options, Help: fmt.Sprintf("It needs %s and %s in %s.", count(i.CPUs, "vCPU"),
			ui.Bytes(int64(i.MemoryMiB)<<20).Text, i.Zone)}}}
	return out, nil
}

// migrate leaves no message, which would outlast the migration. The instance's page has migrationNotice.
func (p pages) migrate(r *page.Request) (page.Outcome, error) {
	id := r.PathValue("id")
	err := p.post(r, page.URL(path("instances", id, "migrate"), "to", r.FormValue("to")), nil)
	return page.Outcome{URL: resource(id, "").URL}, page.InField("to", err)
}

// migrationNotice shows the progress or the outcome of a recent migration. It returns nil if there is none.
func migrationNotice(m *admin.LiveMigration) ui.Component {
	if m == nil {
		return nil
	}
	text := "The instance " + m.Text + "."
	switch {
	case m.State == admin.MigrationRunning:
		return ui.Box("Live migration", ui.Paragraph(text), ui.Details{{Label: "Memory sent", Value: percent(m.Percent)}})
	case time.Since(m.At) > 24*time.Hour:
		return nil
	case m.State == admin.MigrationFailed:
		return ui.Notice{Tone: ui.Bad, Title: "Migration failed " + ago(m.At), Text: text}
	}
	return ui.Notice{Tone: ui.Good, Title: "Migration completed " + ago(m.At), Text: text}
}

// shutdownForm returns the confirmation of Stop or Terminate.
func (p pages) shutdownForm(verb, effect string) page.Builder {
	return func(r *page.Request) (*ui.Page, error) {
		i, link, err := p.instance(r)
		return ui.Confirmation{Verb: verb, What: link.Text, Parent: link,
			Effect: i.ID + " belongs to the account " + i.Account + ". " + effect,
			Fields: []ui.Field{{Name: "force", Label: "Force", Type: ui.Checkbox,
				Help: "Skips the guest's shutdown, and overrides the owner's protection."}}}.Page(), err
	}
}

func (p pages) shutdown(action string) page.Submitter {
	return func(r *page.Request) (page.Outcome, error) {
		var i admin.Instance
		err := p.post(r, page.URL(path("instances", r.PathValue("id"), action), "force", r.Value("force")), &i)
		return page.Done(resource(i.ID, "").URL, "Requested to %s %s.", action, i.ID), err
	}
}
