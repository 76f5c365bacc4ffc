package operator

import (
	"encoding/csv"
	"fmt"
	"strings"

	"eucad/api/admin"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/service"
)

func createAccountsForm(*page.Request) (*ui.Page, error) {
	return &ui.Page{Title: "Create several accounts", Parent: accountsLink,
		Intro: "Each account gets a root access key and a default VPC. If anything here has a mistake, none is created.",
		Form: &ui.Form{Submit: "Create", Fields: []ui.Field{
			{Name: "list", Label: "Names", Type: ui.TextArea, Required: true, Causes: []string{"The list"},
				Help: fmt.Sprintf("One on each line, such as a spreadsheet's column without its heading, and at most %d. "+
					"A name has up to 63 lower-case letters, digits and dashes.", admin.MaxBatchAccounts)},
			{Name: "limits", Label: "Limits of each account", Type: ui.TextArea,
				Placeholder: "vcpus=2 gp3-gib=20 object-gib=5",
				Help: "Separate them with spaces or lines. The others keep EC2's defaults. " +
					"Any account's page lists them all."},
		}}}, nil
}

func (p pages) createAccounts(r *page.Request) (page.Outcome, error) {
	var batch admin.AccountBatch
	if err := p.post(r, page.URL("/accounts", "list", r.Text("list"), "limits", r.Value("limits")), &batch); err != nil {
		return page.Outcome{}, err
	}
	if batch.Mistakes != nil {
		return page.Outcome{}, page.AboveForm(ui.Notice{Tone: ui.Bad, Title: "No account was created",
			Items: service.Convert(batch.Mistakes, func(text *string) ui.Value { return ui.Text(*text) })})
	}
	rows := [][]string{{"name", "account", "access_key_id", "secret_access_key", "region", "endpoint_url"}}
	for _, c := range batch.Created {
		rows = append(rows, []string{c.Name, c.Account, c.AccessKeyID, c.SecretAccessKey, c.Region, c.Endpoint})
	}
	var file strings.Builder
	if err := csv.NewWriter(&file).WriteAll(rows); err != nil {
		return page.Outcome{}, fmt.Errorf("list the new accounts' keys: %w", err)
	}
	return page.Outcome{Page: &ui.Page{Title: "Created " + count(len(batch.Created), "account"), Parent: accountsLink,
		Body: []ui.Component{
			ui.Notice{Tone: ui.Warning, Text: "Download the keys now, and give each owner only their own. " +
				"The console does not show them again, but eucad credentials --account NAME does."},
			ui.Code{Label: "Root access keys", Text: file.String(), Filename: "accounts.csv"},
			bundleHint(batch.Created[0]),
		}}}, nil
}
