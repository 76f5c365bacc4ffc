package function

import (
	"slices"
	"strings"

	"eucad/api/console/page"
	"eucad/api/console/textfield"
	"eucad/api/console/ui"
	"eucad/api/lambda/wire"
)

// A starter is the first code of a function in one language.
type starter struct {
	language            string // starts the names of its runtimes
	label               string
	file, handler, code string
}

var starters = []starter{
	{"python", "Python", "lambda_function.py", "lambda_function.lambda_handler",
		`def lambda_handler(event: dict, context: object) -> dict:
    print("Received", event)
    return {"message": f"Hello, {event.get('name', 'world')}!"}
`},
	{"nodejs", "Node.js", "index.mjs", "index.handler", `/** @param {{name?: string}} event */
export async function handler(event) {
  console.log("Received", event);
  return { message: ` + "`Hello, ${event.name ?? \"world\"}!`" + ` };
}
`},
}

func (s starter) runs(runtime string) bool { return strings.HasPrefix(runtime, s.language) }

func runtimeField(runtimes []string) ui.Field {
	return ui.Field{Name: "Runtime", Label: "Runtime", Type: ui.Select, Options: ui.Options(runtimes...),
		Causes: []string{"The runtime"}}
}

func handlerField(value string) ui.Field {
	return ui.Field{Name: "Handler", Label: "Handler", Value: value, Required: true,
		Help: "The file without its extension, a dot, and the function in it. A provided runtime runs bootstrap instead."}
}

var zipField = ui.Field{Name: "ZipFile", Label: "ZIP file", Type: ui.File, Required: true,
	Help: "Up to " + ui.Bytes(maxZip).Text + ". For a larger one, use S3 and the API.", Causes: []string{"unzip"}}

// createForm has a tab for each installed language, and one for a ZIP file.
func (installed Runtimes) createForm(r *page.Request) (*ui.Page, error) {
	runtimes, err := installed(r.Context())
	p := &ui.Page{Title: "Create function", Parent: parent}
	if err != nil || runtimes == nil {
		p.Body = []ui.Component{ui.Notice{Tone: ui.Warning, Title: "This cloud has no runtimes for functions",
			Text: "Its operator can add them as packs, with eucad pack import."}}
		return p, err
	}
	slices.Reverse(runtimes)
	var source []ui.Field
	addTab := func(label, from string, fields ...ui.Field) {
		link := ui.Link(label, page.URL("/functions/create", "from", from))
		if p.Tabs == nil && r.Value("from") == "" { // so that it is marked
			link.URL = "/functions/create"
		}
		if p.Tabs == nil || from == r.Value("from") {
			source = fields
		}
		p.Tabs = append(p.Tabs, link)
	}
	for _, s := range starters {
		if own := slices.DeleteFunc(slices.Clone(runtimes), func(name string) bool { return !s.runs(name) }); len(own) > 0 {
			addTab(s.label, s.language, runtimeField(own), sourceField(s.file, s.code))
		}
	}
	addTab("ZIP file", "zip", runtimeField(runtimes), handlerField("index.handler"), zipField)
	name := ui.Field{Name: "FunctionName", Label: "Name", Required: true, Causes: []string{"already exist"}}
	p.Styles, p.Form = []string{"upload.css", "function.css"}, &ui.Form{Submit: "Create",
		Permission: "lambda:CreateFunction", Fields: slices.Concat([]ui.Field{name}, source, []ui.Field{roleField(r, "")})}
	return p, nil
}

func create(r *page.Request) (page.Outcome, error) {
	in := r.Bind(&wire.CreateFunctionInput{Code: &wire.FunctionCode{}}, "FunctionName", "Runtime", "Handler", "Role")
	if in.FunctionName == nil {
		return page.Outcome{}, page.Invalid("FunctionName", "Enter a name.")
	}
	err := textfield.CheckName(r, "FunctionName", "-_")
	if err != nil {
		return page.Outcome{}, err
	}
	at := slices.IndexFunc(starters, func(s starter) bool { return s.runs(r.Value("Runtime")) })
	if at >= 0 && r.PostForm.Has(sourceInput) {
		in.Handler = new(starters[at].handler)
		in.Code.ZipFile, err = newSource(starters[at].file).with(r.Text(sourceInput), r.Now())
	} else {
		in.Code.ZipFile, err = r.File(zipField.Name)
	}
	if err == nil && in.Role == nil {
		in.Role, err = createRole(r, *in.FunctionName)
	}
	if err != nil {
		return page.Outcome{}, err
	}
	name := *in.FunctionName
	return page.Done(page.URL("/functions/test", "name", name), "Created %s. Test it next.", name), r.Exec(in)
}
