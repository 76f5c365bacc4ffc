// Package restore has the console's pages on which tenants restore volumes and instances from the operator's backups.
package restore

import (
	"context"
	"slices"
	"strings"
	"time"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/ui"
)

const (
	root = "/backups"

	// These are AWS Backup's names.
	listAction    = "backup:ListRecoveryPointsByBackupVault"
	restoreAction = "backup:StartRestoreJob"
)

// A Source has the backups. The cloud.Call of each context names the account.
type Source interface {
	Allowed() bool
	Backups(context.Context) ([]time.Time, error)
	Contents(ctx context.Context, backup time.Time) ([]Item, error)
	Start(ctx context.Context, backup time.Time, id string) error
	Jobs(context.Context) []Job // newest first
	Revision() uint64           // grows when a Job changes
}

// An Item is a volume or an instance in a backup.
type Item struct {
	ID, Name, Kind   string
	Instance, Device string    // of a volume
	Data             time.Time // zero if the backup lacks it
}

// A Job is a restore of an Item.
type Job struct {
	ID              string
	Backup, Started time.Time
	Ended           bool
	Result          string // the ID of what has returned
	Failure         string
}

type pages struct{ Source }

// Register adds the pages.
func Register(o page.Router, s Source) {
	o.Page(root, pages{s}.list)
	o.Page(root+"/{time}", pages{s}.contents)
	o.Action(root+"/{time}/restore", pages{s}.start)
}

const pathTime = "20060102T150405Z"

func pathOf(backup time.Time) string { return root + "/" + backup.UTC().Format(pathTime) }

func (s pages) list(r *page.Request) (*ui.Page, error) {
	p := &ui.Page{Title: "Backups"}
	t := ui.Table{Label: "Backups", Columns: []string{"Backup"}, Empty: ui.Empty{Text: "There is no full backup yet."}}
	if !s.Allowed() {
		t.Empty.Text = "On this cloud, only the operator restores from backups. Ask the operator, or look in the Recycle Bin."
		p.Body = append(p.Body, t)
		return p, nil
	}
	ctx, err := r.Authorize(listAction)
	if err != nil {
		return nil, err
	}
	if jobs := s.Jobs(ctx); len(jobs) > 0 {
		p.Body = append(p.Body, jobSection(r, jobs))
	}
	all, err := s.Backups(ctx)
	if err != nil {
		p.Body = append(p.Body, ui.Failed(err))
		return p, nil
	}
	for _, made := range all {
		t.Add("", ui.Link(spell(made), pathOf(made)))
	}
	p.Body = append(p.Body, r.List(t))
	return p, nil
}

func spell(backup time.Time) string { return backup.UTC().Format("2006-01-02 15:04:05 UTC") }

func jobSection(r *page.Request, jobs []Job) ui.Section {
	t := ui.Table{Label: "Restores", Columns: []string{"Resource", "Backup", "Started", "State", "Result"}}
	for _, j := range jobs {
		state, result := "pending", ui.Text("")
		if j.Failure != "" {
			state, result = "failed", ui.Text(j.Failure)
		} else if j.Ended {
			state, result = "completed", lookup.Link(r, j.Result)
		}
		t.Add("", ui.Mono(j.ID), ui.Text(spell(j.Backup)), ui.Time(j.Started), ui.State(state), result)
	}
	return ui.Box("Restores", t)
}

// open authorizes an action on the backup that the URL names.
func (s pages) open(r *page.Request, action string) (ctx context.Context, backup time.Time, err error) {
	if backup, err = time.Parse(pathTime, r.PathValue("time")); err != nil || !s.Allowed() {
		return nil, backup, page.ErrNotFound
	}
	if ctx, err = r.Authorize(action); err != nil {
		return nil, backup, err
	}
	all, err := s.Backups(ctx)
	if err == nil && !slices.ContainsFunc(all, backup.Equal) {
		err = page.ErrNotFound
	}
	return ctx, backup, err
}

func (s pages) contents(r *page.Request) (*ui.Page, error) {
	ctx, backup, err := s.open(r, listAction)
	if err != nil {
		return nil, err
	}
	items, err := s.Contents(ctx, backup)
	if err != nil {
		return nil, err
	}
	t := ui.Table{Label: "Contents", Columns: []string{"Resource", "Type", "Attached to", "Data", ""},
		Empty: ui.Empty{Text: "This backup has no volumes or instances of your account."}}
	for _, i := range items {
		resource, data := ui.Named(i.ID, i.Name), ui.Time(i.Data)
		resource.URL = "" // it may be deleted
		button := r.Action("Restore", page.URL(pathOf(backup)+"/restore", "id", i.ID), restoreAction).Immediate()
		if i.Data.IsZero() {
			data, button.Disabled = ui.Text("None"), "The backup lacks its data."
		}
		t.Add("", resource, ui.Text(i.Kind), ui.Text(strings.TrimSpace(i.Instance+" "+i.Device)), data, ui.Buttons(button))
	}
	return &ui.Page{Title: "Backup of " + spell(backup), Body: []ui.Component{
		ui.Paragraph("A restore replaces nothing. A volume returns as a new one. A terminated instance returns " +
			"stopped, with new volumes. Your quotas apply."),
		r.List(t, "Type")}}, nil
}

func (s pages) start(r *page.Request) (page.Outcome, error) {
	ctx, backup, err := s.open(r, restoreAction)
	if err == nil {
		err = s.Start(ctx, backup, r.Value("id"))
	}
	return page.Done(root, "Started to restore %s.", r.Value("id")), err
}
