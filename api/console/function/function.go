// Package function has the console's pages for Lambda. Their URLs name the function in the parameter name.
package function

import (
	"cmp"
	"context"
	"strings"
	"time"

	"eucad/api/console/cache"
	"eucad/api/console/iam/entity"
	"eucad/api/console/loggroup"
	"eucad/api/console/owner"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/lambda/wire"
	"eucad/store/cloud"
)

// Runtimes returns those that the cloud has installed, which no API of AWS lists. Of each language, the newest is last.
type Runtimes func(context.Context) ([]string, error)

// maxZip is the API's limit for a ZIP file in a request.
const maxZip = 50 << 20

// Register adds the pages.
func Register(o page.Router, installed Runtimes) {
	owned := owner.Of("AWS::Lambda::Function")
	o.Page("/functions", list)
	o.WithFile(maxZip).Form("/functions/create", installed.createForm, create)
	o.Page("/functions/detail", owned.Mark(detail))
	o.Form("/functions/edit", owned.Mark(installed.editForm), edit)
	o.Form("/functions/delete", owned.Mark(deleteForm), remove)
	o.Form("/functions/code", owned.Mark(codeForm), saveCode)
	o.WithFile(maxZip).Form("/functions/upload", owned.Mark(uploadForm), upload)
	o.Handle("GET /functions/download", download)
	o.Form("/functions/test", testForm, test)
	o.Page("/functions/log", recentLog)
	o.Page("/functions/metrics", metrics)
	tagEditor.Register(o)
}

var parent = ui.Link("Functions", "/functions")

// Link returns a link to the function that has a name or an ARN. The ARN may be that of a version or an alias.
func Link(nameOrARN string) ui.Value {
	_, qualified, _ := strings.Cut(nameOrARN, ":function:")
	text := cmp.Or(qualified, nameOrARN)
	name, _, _ := strings.Cut(text, ":")
	return ui.Link(text, page.URL("/functions/detail", "name", name))
}

// url returns that of another page about the same function.
func url(r *page.Request, path string) string {
	return page.URL("/functions/"+path, "name", r.Value("name"))
}

// nameOf returns the name in the URL. With a qualifier, an action would apply to a version and not to the function.
func nameOf(r *page.Request) (*string, error) {
	name := r.Value("name")
	if name == "" || strings.Contains(name, ":") {
		return &name, page.ErrNotFound
	}
	return &name, nil
}

func arnOf(r *page.Request) *string { return new(r.ARN("lambda", "function:"+r.Value("name"))) }

func get(r *page.Request) (*wire.GetFunctionOutput, error) {
	name, err := nameOf(r)
	if err != nil {
		return nil, err
	}
	return r.Call[wire.GetFunctionOutput](&wire.GetFunctionInput{FunctionName: name})
}

// tab returns one of the function's main pages.
func tab(r *page.Request, body ...ui.Component) *ui.Page {
	return &ui.Page{Title: r.Value("name"), Parent: parent, Body: body, Tabs: []ui.Value{
		ui.Link("Overview", url(r, "detail")), ui.Link("Code", url(r, "code")), ui.Link("Test", url(r, "test")),
		ui.Link("Log", url(r, "log")), ui.Link("Metrics", url(r, "metrics"))}}
}

const (
	notFound      = "ResourceNotFoundException"
	staleRevision = "PreconditionFailedException"
)

func isMissing(err error) bool { return cloud.FaultCode(err) == notFound }

// save sends an update that has a RevisionId.
func save(r *page.Request, in any) error {
	err := r.Exec(in)
	if cloud.FaultCode(err) == staleRevision {
		return page.AboveForm(ui.Notice{Tone: ui.Bad, Title: "Nothing was saved, because the function has just changed",
			Text: "The form still has your input. Look at the function in another window before you submit it again."})
	}
	return err
}

func modified(c *wire.FunctionConfiguration) ui.Value {
	t, _ := time.Parse("2006-01-02T15:04:05.000-0700", *c.LastModified) // or it is shown as a dash
	return ui.Time(t)
}

func roleLink(c *wire.FunctionConfiguration) ui.Value {
	return entity.Role.Named(entity.NameOf(*c.Role)).Link()
}

// ListInput returns the first request for all of an account's functions.
func ListInput() *wire.ListFunctionsInput {
	return &wire.ListFunctionsInput{MaxItems: new(int64(1000))}
}

func list(r *page.Request) (*ui.Page, error) {
	create := r.Action("Create function", "/functions/create", "lambda:CreateFunction")
	t := ui.Table{Label: "Functions", Columns: []string{"Name", "Runtime", "Description", "Changed"},
		Empty: ui.Empty{Actions: []ui.Action{create}, Text: "No functions yet. A function runs your code on each call or " +
			"event, without an instance to manage. Start with a few lines of Python or JavaScript, and test them here."}}
	read := func(rows *page.Rows) (err error) {
		var all []wire.FunctionConfiguration
		r.Only(rows.IDs, func() {
			all, err = r.All(ListInput(), func(out *wire.ListFunctionsOutput) []wire.FunctionConfiguration {
				return out.Functions
			})
		})
		for _, c := range all {
			rows.Add(*c.FunctionArn, Link(*c.FunctionName), ui.Text(*c.Runtime), ui.Text(*c.Description), modified(&c))
			rows.Uses(*c.FunctionArn + ":$LATEST")
		}
		return err
	}
	t, _, err := r.Paged(t, page.Listing{Read: read, Filters: []string{"Runtime"},
		Watch: cache.Watch{Rows: "lambda_function", Uses: []string{"lambda_version"}}})
	return &ui.Page{Title: "Functions", Live: true, Body: []ui.Component{t},
		Actions: []ui.Action{create.As(ui.Primary)}}, err
}

func deleteForm(r *page.Request) (*ui.Page, error) {
	f, err := get(r)
	if err != nil && !ui.Denied(err) { // deleting it needs no permission to read it
		return nil, err
	}
	c := ui.Confirmation{Verb: "Delete", What: "the function " + r.Value("name"), Parent: Link(r.Value("name")),
		Permission: "lambda:DeleteFunction",
		Effect:     "This deletes its code, versions, aliases, permissions and URLs. Whatever calls it will get errors."}
	if err == nil {
		role, log := roleLink(f.Configuration), loggroup.Link(*f.Configuration.LoggingConfig.LogGroup)
		role.Note, log.Note = "Its role", "Its log group, if it has written a log"
		c.Body = []ui.Component{ui.Notice{Tone: ui.Neutral, Title: "This keeps:", Items: []ui.Value{role, log}}}
	}
	return c.Page(), nil
}

func remove(r *page.Request) (page.Outcome, error) {
	name, err := nameOf(r)
	if err != nil {
		return page.Outcome{}, err
	}
	return page.Done(parent.URL, "Deleted %s.", *name), r.Exec(&wire.DeleteFunctionInput{FunctionName: name})
}
