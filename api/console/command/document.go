package command

import (
	"strings"

	"eucad/api/console/owner"
	"eucad/api/console/page"
	"eucad/api/console/textfield"
	"eucad/api/console/ui"
	"eucad/api/query"
	"eucad/api/ssm/wire"
)

func registerDocuments(o page.Router) {
	owned := owner.Of("AWS::SSM::Document")
	o.Page(documents.URL, listDocuments)
	o.Page(documents.URL+"/detail", owned.Mark(showDocument))
	o.Form(documents.URL+"/create", createDocumentForm, createDocument)
	o.Form(documents.URL+"/edit", owned.Mark(editDocumentForm), editDocument)
	o.Form(documents.URL+"/delete", owned.Mark(deleteDocumentsForm), deleteDocuments)
}

const sampleDocument = `schemaVersion: "2.2"
mainSteps:
  - name: main
    action: aws:runShellScript
    inputs:
      runCommand: [uptime]
`

func documentURL(verb, name string) string { return page.URL(documents.URL+"/"+verb, "id", name) }
func documentLink(name string) ui.Value    { return ui.Link(name, documentURL("detail", name)) }
func isBuiltIn(owner *string) bool         { return *owner == "Amazon" }

func listDocuments(r *page.Request) (*ui.Page, error) {
	out, err := r.Call[wire.ListDocumentsOutput](
		&wire.ListDocumentsInput{NextToken: pageToken(r)})
	if err != nil {
		return nil, err
	}
	t := ui.Table{Label: "All documents", Columns: []string{"Name", "Type", "Built in", "Default version"}}
	for _, d := range out.DocumentIdentifiers {
		t.Add("", documentLink(*d.Name), ui.Text(*d.DocumentType), ui.YesNo(isBuiltIn(d.Owner)), ui.Text(*d.DocumentVersion))
	}
	create := r.Action("Create document", documents.URL+"/create", "ssm:CreateDocument").As(ui.Primary)
	return listPage(documents, []ui.Action{create}, paged(r, t, out.NextToken)), nil
}

func describeDocument(r *page.Request, name string) (*wire.DocumentDescription, error) {
	out, err := r.Call[wire.DescribeDocumentOutput](&wire.DescribeDocumentInput{Name: &name})
	return out.Document, err
}

// readDocument returns the default version of the document that the URL names, in its own format.
func readDocument(r *page.Request) (_ *wire.DocumentDescription, content string, _ error) {
	d, err := describeDocument(r, r.Value("id"))
	if err != nil {
		return nil, "", err
	}
	out, err := r.Call[wire.GetDocumentOutput](
		&wire.GetDocumentInput{Name: d.Name, DocumentFormat: d.DocumentFormat})
	return d, query.Val(out.Content), err
}

func showDocument(r *page.Request) (*ui.Page, error) {
	d, content, err := readDocument(r)
	if err != nil {
		return nil, err
	}
	p := &ui.Page{Title: *d.Name, Parent: documents, Intro: query.Val(d.Description),
		Body: []ui.Component{ui.Code{Label: "Version " + *d.DocumentVersion, Text: content}}}
	if !isBuiltIn(d.Owner) {
		p.Actions = []ui.Action{r.Action("Edit", documentURL("edit", *d.Name), "ssm:UpdateDocument").As(ui.Primary),
			r.Action("Delete", documentURL("delete", *d.Name), "ssm:DeleteDocument").As(ui.Danger)}
	}
	return p, nil
}

func contentField(text string) ui.Field {
	return ui.Field{Name: "Content", Label: "Content", Type: ui.TextArea, Required: true, Value: text,
		Help: "JSON or YAML.", Causes: []string{"DocumentContent", "SchemaVersion", "MaxDocumentSize"}}
}

func createDocumentForm(*page.Request) (*ui.Page, error) {
	return &ui.Page{Title: "Create document", Parent: documents,
		Form: &ui.Form{Submit: "Create", Permission: "ssm:CreateDocument", Fields: []ui.Field{
			{Name: "Name", Label: "Name", Required: true, Causes: []string{"AlreadyExists", "document's name"}},
			{Name: "DocumentType", Label: "Type", Type: ui.Radios, Value: "Command", Options: ui.Options("Command", "Session")},
			contentField(sampleDocument)}}}, nil
}

func createDocument(r *page.Request) (page.Outcome, error) {
	if err := textfield.CheckName(r, "Name", nameCharacters); err != nil {
		return page.Outcome{}, err
	}
	in := &wire.CreateDocumentInput{Content: new(r.Text("Content")), DocumentFormat: postedFormat(r)}
	return page.Done(documentLink(r.Value("Name")).URL, "Created the document."),
		r.Exec(r.Bind(in, "Name", "DocumentType"))
}

func postedFormat(r *page.Request) *string {
	if strings.HasPrefix(r.Value("Content"), "{") {
		return new("JSON")
	}
	return new("YAML")
}

func editDocumentForm(r *page.Request) (*ui.Page, error) {
	d, content, err := readDocument(r)
	if err != nil {
		return nil, err
	}
	return &ui.Page{Title: "Edit " + *d.Name, Parent: documentLink(*d.Name),
		Intro: "Saving adds a version and makes it the default, which the document's associations then run.",
		Form:  &ui.Form{Submit: "Save", Permission: "ssm:UpdateDocument", Fields: []ui.Field{contentField(content)}}}, nil
}

func editDocument(r *page.Request) (page.Outcome, error) {
	name := r.Value("id")
	out, err := r.Call[wire.UpdateDocumentOutput](
		&wire.UpdateDocumentInput{Name: &name, Content: new(r.Text("Content")), DocumentFormat: postedFormat(r)})
	if err != nil {
		return page.Outcome{}, err
	}
	version := out.DocumentDescription.DocumentVersion
	if err := r.Exec(&wire.UpdateDocumentDefaultVersionInput{Name: &name, DocumentVersion: version}); err != nil {
		return page.Partly(documentLink(name).URL, "Saved a version, but could not make it the default.", err), nil
	}
	return page.Done(documentLink(name).URL, "Saved version %s.", *version), nil
}

func deleteDocumentsForm(r *page.Request) (*ui.Page, error) {
	return confirmSelected(r, ui.Confirmation{Verb: "Delete", What: "documents", Parent: documents,
		Permission: "ssm:DeleteDocument",
		Lead:       "This deletes all versions of these documents. Their associations will fail."})
}

func deleteDocuments(r *page.Request) (page.Outcome, error) {
	return r.Each(documents.URL, "Deleted", func(name string) error {
		return r.Exec(&wire.DeleteDocumentInput{Name: &name})
	})
}
