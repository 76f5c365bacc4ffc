// Package secret has the console's pages for Secrets Manager.
//
// A secret's name is in the query of its URLs, because as a path it could have segments such as "..".
// A value is only ever in the answer to a POST that asks for it.
package secret

import (
	"encoding/base64"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"eucad/api/console/cache"
	"eucad/api/console/kms"
	"eucad/api/console/owner"
	"eucad/api/console/page"
	"eucad/api/console/tagform"
	"eucad/api/console/ui"
	"eucad/api/query"
	"eucad/api/secretsmanager/wire"
)

// Register adds the pages.
func Register(o page.Router) {
	owned := owner.Converted("AWS::SecretsManager::Secret", arnOf)
	o.Page("/secrets", list)
	o.Page("/secrets/detail", owned.Mark(detail))
	o.Action("/secrets/detail", reveal)
	o.Action("/secrets/restore", restore)
	o.Form("/secrets/create", createForm, create)
	o.Form("/secrets/edit", owned.Mark(editForm), edit)
	o.Form("/secrets/delete", owned.Mark(deleteForm), remove)
	o.Form("/secrets/policy", policyForm, putPolicy)
	o.Form("/secrets/promote", promoteForm, promote)
	tagEditor.Register(o)
}

var parent = ui.Link("Secrets", "/secrets")

const maxListed = 1000

func state(deleted *time.Time) ui.Value {
	if deleted != nil {
		return ui.Text("Scheduled for deletion")
	}
	return ui.Text("Active")
}

// secretID returns the name in the URL.
func secretID(r *page.Request) *string { return new(r.Value("name")) }

func link(name string) ui.Value { return ui.Link(name, page.URL("/secrets/detail", "name", name)) }

// button leads to another page about the same secret.
func button(r *page.Request, label, path, permission string, query ...string) ui.Action {
	return r.Action(label, page.URL(path, append(query, "name", r.Value("name"))...), permission)
}

// collect returns the first secrets that filters select, and whether there are more.
func collect(r *page.Request, filters ...wire.Filter) ([]wire.SecretListEntry, bool, error) {
	in := &wire.ListSecretsInput{IncludePlannedDeletion: new(true), SortBy: new("name"), Filters: filters}
	return r.First(maxListed, in, func(out *wire.ListSecretsOutput) []wire.SecretListEntry { return out.SecretList })
}

func first(r *page.Request) ([]wire.SecretListEntry, bool, error) {
	return page.FirstItems(r, page.Collection[wire.SecretListEntry]{Name: "first secrets", Table: "secretsmanager_secret",
		Key:  func(x *wire.SecretListEntry) (id, order string) { return *x.ARN, *x.Name },
		List: func([]string) ([]wire.SecretListEntry, error) { return page.OrMore(collect(r)) }})
}

func list(r *page.Request) (*ui.Page, error) {
	create := r.Action("Create secret", "/secrets/create", "secretsmanager:CreateSecret")
	t := ui.Table{Label: "Secrets", Columns: []string{"Name", "State", "Description", "Changed"},
		Empty: ui.Empty{Text: "No secrets yet. Create one to store a password or a token for your programs.",
			Actions: []ui.Action{create}}}
	read := func(rows *page.Rows) error {
		secrets, more, err := first(r)
		if rows.Search != "" {
			secrets, more, err = collect(r, wire.Filter{Key: new("all"), Values: []string{rows.Search}})
		}
		for _, s := range secrets {
			rows.Add(*s.Name, link(*s.Name), state(s.DeletedDate), ui.Text(query.Val(s.Description)),
				ui.Time(query.Val(s.LastChangedDate)))
		}
		rows.More = more
		return err
	}
	t, listed, err := r.Paged(t, page.Listing{Read: read, Filters: []string{"State"},
		Watch: cache.Tables("secretsmanager_secret")})
	if err != nil {
		return nil, err
	}
	p := &ui.Page{Title: "Secrets", Live: !listed.More, Body: []ui.Component{t},
		Actions: []ui.Action{create.As(ui.Primary)}}
	if listed.More {
		p.Intro = fmt.Sprintf("These are the first %d. Search for a word of a name to find others.", listed.Count)
	}
	return p, nil
}

func describe(r *page.Request) (*wire.DescribeSecretOutput, error) {
	return r.Call[wire.DescribeSecretOutput](&wire.DescribeSecretInput{SecretId: secretID(r)})
}

// currentVersion returns the ID of the version that programs get, or "".
func currentVersion(s *wire.DescribeSecretOutput) string {
	for id, stages := range s.VersionIdsToStages {
		if slices.Contains(stages, current) {
			return id
		}
	}
	return ""
}

func arnOf(r *page.Request, _ string) string {
	s, _ := describe(r) // the page reports a failure
	return query.Val(s.ARN)
}

func detail(r *page.Request) (*ui.Page, error) {
	s, err := describe(r)
	if err != nil {
		return nil, err
	}
	var d ui.Details
	d.Add("State", state(s.DeletedDate))
	d.Add("Description", ui.Text(query.Val(s.Description)))
	key := ui.Mono(defaultKey)
	if s.KmsKeyId != nil {
		key = kms.Link(*s.KmsKeyId)
	}
	d.Add("KMS key", key)
	d.Add("Changed", ui.Time(query.Val(s.LastChangedDate)))
	d.Add("ARN", ui.Mono(query.Val(s.ARN)))
	p := &ui.Page{Title: *s.Name, Parent: parent, Body: []ui.Component{ui.Box("Details", d)}}
	if s.DeletedDate != nil {
		p.Body = slices.Insert(p.Body, 0, ui.Component(deletionNotice(*s.DeletedDate)))
		p.Actions = []ui.Action{button(r, "Cancel deletion", "/secrets/restore", "secretsmanager:RestoreSecret").Immediate()}
		return p, nil
	}
	p.Body = append(p.Body, versions(r, s), tagEditor.Section(r, r.Value("name"), tagform.From(s.Tags), nil), policy(r))
	p.Actions = []ui.Action{button(r, "Edit", "/secrets/edit", "secretsmanager:UpdateSecret").As(ui.Primary),
		button(r, "Delete", "/secrets/delete", "secretsmanager:DeleteSecret").As(ui.Danger)}
	return p, nil
}

// deletionNotice gives a range, because only DeleteSecret's answer has the end of the recovery window.
func deletionNotice(requested time.Time) ui.Notice {
	day := func(days int) string { return requested.UTC().AddDate(0, 0, days).Format(time.DateOnly) }
	return ui.Notice{Tone: ui.Bad, Title: "The deletion was requested on " + ui.Time(requested).Text,
		Text: "The secret is deleted for good when its recovery window ends, between " + day(7) + " and " + day(30) + "."}
}

func versions(r *page.Request, s *wire.DescribeSecretOutput) ui.Section {
	t := ui.Table{Label: "Versions", Columns: []string{"Version", "Staging labels", "Value"},
		Empty: ui.Empty{Text: "No value yet."}}
	byLabel := func(a, b string) int { return strings.Compare(s.VersionIdsToStages[a][0], s.VersionIdsToStages[b][0]) }
	for _, id := range slices.SortedFunc(maps.Keys(s.VersionIdsToStages), byLabel) {
		stages := s.VersionIdsToStages[id]
		show := button(r, "Show "+stages[0], "/secrets/detail", "secretsmanager:GetSecretValue", "stage", stages[0])
		buttons := []ui.Action{show.Immediate()}
		if !slices.Contains(stages, current) {
			buttons = append(buttons, button(r, "Make current", "/secrets/promote", moveStage, "version", id))
		}
		t.Add("", ui.Mono(id), ui.Text(strings.Join(stages, ", ")), ui.Buttons(buttons...))
	}
	return ui.Box("Versions", t)
}

func reveal(r *page.Request) (page.Outcome, error) {
	stage := r.FormValue("stage")
	out, err := r.Call[wire.GetSecretValueOutput](&wire.GetSecretValueInput{SecretId: secretID(r), VersionStage: &stage})
	if err != nil {
		return page.Outcome{}, err
	}
	value := ui.Code{Label: "Value", Text: query.Val(out.SecretString)}
	if out.SecretBinary != nil {
		value = ui.Code{Label: "Binary value in base64", Text: base64.StdEncoding.EncodeToString(out.SecretBinary)}
	}
	return page.Outcome{Page: &ui.Page{Title: "Version " + stage, Parent: link(*out.Name),
		Body: []ui.Component{value}, Actions: []ui.Action{r.Action("Hide value", link(*out.Name).URL, "")}}}, nil
}
