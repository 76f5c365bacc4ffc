package entity

import (
	"bytes"
	"encoding/json"
	"net/url"
	"strings"

	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/iam/wire"
	"eucad/api/query"
)

// ExampleDocument is what a new policy starts from.
const ExampleDocument = `{"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": ["ec2:Describe*"], ` +
	`"Resource": "*"}]}`

// decode undoes the percent-encoding of a document in a response.
func decode(encoded *string) string {
	text, err := url.PathUnescape(query.Val(encoded))
	if err != nil {
		return query.Val(encoded)
	}
	return text
}

// VersionDocument returns the document of a managed policy's version as it was written.
func VersionDocument(r *page.Request, arn, version string) (string, error) {
	out, err := r.Call[wire.GetPolicyVersionOutput](&wire.GetPolicyVersionInput{PolicyArn: &arn, VersionId: &version})
	if err != nil {
		return "", err
	}
	return decode(out.PolicyVersion.Document), nil
}

// Indent lays out a document that is on one line. Any other keeps its author's layout.
func Indent(document string) string {
	var b bytes.Buffer
	if strings.Contains(strings.TrimSpace(document), "\n") || json.Indent(&b, []byte(document), "", "  ") != nil {
		return document
	}
	return b.String()
}

// DocumentField is the field PolicyDocument.
func DocumentField(document string) ui.Field {
	return ui.Field{Name: "PolicyDocument", Label: "Document", Type: ui.TextArea, Required: true,
		Value: Indent(document), Causes: []string{"MalformedPolicyDocument", "PolicySize", "policy size"}}
}

// checkButton follows a hidden copy of the form's own button, because Enter presses a form's first one.
var checkButton = ui.Parse(`<div class="actions">` +
	`<button class="unseen" tabindex="-1" aria-hidden="true"{{if .Disabled}} disabled{{end}}></button>` +
	`<button name="check" value="true" formnovalidate>Check without saving</button></div>`)

// RegisterEditor registers a form that has a DocumentField for an identity policy, and adds a button that
// only validates the document.
func RegisterEditor(o page.Router, path string, build page.Builder, save page.Submitter) {
	editor := func(r *page.Request) (*ui.Page, error) {
		p, err := build(r)
		if err == nil && r.May("iam:SimulateCustomPolicy") {
			p.Form.After = append(p.Form.After, ui.Custom{Template: checkButton, Data: p.Form})
		}
		return p, err
	}
	o.Form(path, editor, func(r *page.Request) (page.Outcome, error) {
		if r.Value("check") == "" {
			return save(r)
		}
		// The simulator parses a document by the same rules as the actions that store one.
		err := r.Exec(&wire.SimulateCustomPolicyInput{ActionNames: []string{"iam:GetUser"},
			PolicyInputList: []string{r.Text("PolicyDocument")}})
		if err != nil {
			return page.Outcome{}, DocumentError(err)
		}
		p, err := editor(r)
		if err == nil {
			p.Body = append(p.Body, ui.Notice{Tone: ui.Good, Title: "The document is valid.",
				Text: "Nothing has been saved. Saving also checks the size limit."})
		}
		return page.Outcome{Page: p}, err
	})
}

// DocumentError attributes a simulation's error to the field PolicyDocument, if that has caused it.
func DocumentError(err error) error {
	if reason, ok := strings.CutPrefix(ui.Failed(err).Text, "PolicyInputList.1 "); ok {
		return page.Invalid("PolicyDocument", "This %s", reason)
	}
	return err
}
