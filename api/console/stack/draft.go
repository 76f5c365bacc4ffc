package stack

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"eucad/api/cloudformation/wire"
	"eucad/api/console/iam/entity"
	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/textfield"
	"eucad/api/console/ui"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store/cloud"
)

// maxBody is the API's limit on TemplateBody in bytes. stack.js has it too.
const maxBody = 51_200

// A draft is the form that creates or updates a stack. It has fields for the parameters of whichever template is in it.
type draft struct {
	r       *page.Request
	stack   *wire.Stack // the one to update, or nil
	current string      // that stack's template, if the form can hold it

	source  source
	summary *wire.GetTemplateSummaryOutput // nil if there is no valid template
	refusal error                          // why it is nil

	choices map[string][]ui.Option // by parameter type
}

// A source has a template or its URL. It has neither if the stack keeps its template.
type source struct{ body, url *string }

func newDraft(r *page.Request, s *wire.Stack) *draft {
	d := &draft{r: r, stack: s, choices: map[string][]ui.Option{}}
	if s != nil {
		if text, _ := templateOf(r, s, "Original"); len(text) <= maxBody { // an empty field keeps the template too
			d.current = text
		}
	}
	if d.source, d.refusal = d.readSource(); d.refusal != nil {
		return d
	}
	// A false condition may leave an unserved type out, which only the parameters decide.
	in := &wire.GetTemplateSummaryInput{TemplateBody: d.source.body, TemplateURL: d.source.url,
		TemplateSummaryConfig: &wire.TemplateSummaryConfig{TreatUnrecognizedResourceTypesAsWarnings: new(true)}}
	if d.keepsTemplate() {
		in.StackName = s.StackId
	}
	summary, err := r.Call[wire.GetTemplateSummaryOutput](in)
	if err != nil {
		field := "TemplateBody"
		if in.TemplateURL != nil {
			field = "TemplateURL"
		}
		d.refusal = d.explain(page.InField(field, err))
		return d
	}
	d.summary = summary
	return d
}

func (d *draft) keepsTemplate() bool { return d.source == source{} }

func (d *draft) readSource() (source, error) {
	body, location := d.r.Text("TemplateBody"), d.r.Value("TemplateURL")
	kept := strings.TrimSpace(body) == "" || textfield.Unchanged(d.r, "TemplateBody", d.current)
	switch {
	case location != "" && !kept:
		return source{}, page.Invalid("TemplateURL", "Give either a template or its URL, not both.")
	case location != "":
		if object, ok := strings.CutPrefix(location, "s3://"); ok {
			location = (&url.URL{Scheme: "https", Host: "s3." + d.r.Site.Region + ".amazonaws.com", Path: object}).String()
		}
		return source{url: &location}, nil
	case kept && d.r.Value("TemplateFile") != "": // sent only without JavaScript, and only its name
		return source{}, page.Invalid("TemplateBody", "The file was not read. Paste its text here.")
	case kept && d.stack == nil:
		return source{}, page.Invalid("TemplateBody", "Choose a file, paste a template, or enter its URL.")
	case kept:
		return source{}, nil
	case len(body) > maxBody:
		return source{}, page.Invalid("TemplateURL",
			"The template is larger than 51,200 bytes. Upload it to a bucket, and enter its URL here instead.")
	}
	return source{body: &body}, nil
}

var lineNumber = regexp.MustCompile(`\b[Ll]ine (\d+)\b`)

// explain turns an error that names lines of the template into a list of problems, which quotes those lines.
func (d *draft) explain(err error) error {
	f, ok := errors.AsType[*cloud.Fault](err)
	if !ok || f.Code != validationError || !lineNumber.MatchString(f.Msg) {
		return err
	}
	text := query.Val(d.source.body)
	if d.keepsTemplate() {
		text = d.current
	}
	lines, n := strings.Split(text, "\n"), ui.Notice{Tone: ui.Bad, Title: "The template is refused"}
	for problem := range strings.SplitSeq(f.Msg, "\n") {
		item, found := ui.Text(strings.TrimSpace(problem)), lineNumber.FindStringSubmatch(problem)
		if found == nil && n.Text == "" && n.Items == nil {
			n.Text = item.Text
			continue
		}
		if found != nil {
			if line, _ := strconv.Atoi(found[1]); line >= 1 && line <= len(lines) {
				item.Note = cloud.Clip(strings.TrimSpace(lines[line-1]))
			}
		}
		n.Items = append(n.Items, item)
	}
	return page.AboveForm(n)
}

// questions identifies what the template asks of the user.
func (d *draft) questions() string {
	names := append([]string{"template"}, d.summary.Capabilities...)
	for _, p := range d.summary.Parameters {
		names = append(names, *p.ParameterKey)
	}
	return strings.Join(names, " ")
}

// answered reports whether the posted form had the fields of this template.
func (d *draft) answered() bool { return d.r.Value("questions") == d.questions() }

func (d *draft) templateFields() []ui.Field {
	body := ui.Field{Name: "TemplateBody", Label: "Template", Type: ui.TextArea, Value: d.current,
		Help: "JSON or YAML, of up to 51,200 bytes."}
	if d.stack != nil {
		body.Help += " Leave it unchanged or empty to keep the current template."
	}
	return []ui.Field{
		{Name: "TemplateFile", Label: "File", Type: ui.File, Help: "Its text is copied into the next field."},
		body,
		{Name: "TemplateURL", Label: "Template URL", Placeholder: "s3://bucket/template.yaml",
			Help: "For a larger template: upload it to a bucket of this cloud, and enter its address."},
	}
}

// page returns the form, with fields of the caller before the parameters and among the options.
func (d *draft) page(title string, f ui.Form, first ui.Field, options ...ui.Field) *ui.Page {
	p := &ui.Page{Title: title, Parent: parent, Form: &f, Scripts: []string{"stack.js"}}
	if d.stack != nil {
		p.Parent = Link(*d.stack.StackId)
	}
	if d.summary == nil {
		f.Submit, f.Fields = "Next", append([]ui.Field{first}, d.templateFields()...)
		return p
	}
	group := func(heading string, fields []ui.Field) {
		if len(fields) > 0 {
			fields[0].Heading = heading
		}
		f.Fields = append(f.Fields, fields...)
	}
	p.Intro, f.Fields = query.Val(d.summary.Description), []ui.Field{first}
	if unserved := query.Val(d.summary.Warnings).UnrecognizedResourceTypes; unserved != nil {
		p.Body = append(p.Body, ui.Notice{Tone: ui.Warning,
			Title: "This cloud does not serve " + strings.Join(unserved, ", "),
			Text:  "It refuses the template, unless conditions leave these resources out."})
	}
	var parameters []ui.Field
	for _, declared := range d.summary.Parameters {
		parameters = append(parameters, d.parameterField(declared))
	}
	group("Parameters", parameters)
	group("Options", slices.Concat(d.capabilityFields(), []ui.Field{d.roleField(), {Name: "Tags", Label: "Tags",
		Type: ui.TextArea, Value: d.tags(), Help: "One key=value on each line. The stack's resources get them too."}},
		options))
	group("Template", d.templateFields())
	f.Fields = append(f.Fields, ui.Field{Name: "questions", Type: ui.Hidden, Value: d.questions()})
	return p
}

// previous returns the value that the stack has for a parameter, or nil.
func (d *draft) previous(key string) *string {
	for _, p := range query.Val(d.stack).Parameters {
		if *p.ParameterKey == key {
			return new(query.Val(p.ParameterValue))
		}
	}
	return nil
}

func (d *draft) parameterField(p wire.ParameterDeclaration) ui.Field {
	key := *p.ParameterKey
	value := cmp.Or(d.previous(key), p.DefaultValue)
	f := ui.Field{Name: "parameter." + key, Label: key, Help: query.Val(p.Description), Required: value == nil,
		Causes: []string{"'" + key + "'", "[" + key + "]", "parameter " + key + " "}}
	kind, allowed := query.Val(p.ParameterType), query.Val(p.ParameterConstraints).AllowedValues
	if kind != "String" {
		f.Help += " Type: " + kind + "."
	}
	switch {
	case query.Val(p.NoEcho):
		f.Type, f.Autocomplete = ui.Password, "new-password"
		if d.r.PostForm.Get(f.Name) != "" { // an empty field would silently stand for another value
			f.Required, f.Help = true, f.Help+" Enter it again."
		} else if d.previous(key) != nil {
			f.Help += " Leave it empty to keep the current value."
		} else if value != nil {
			f.Help += " Leave it empty for the default."
		}
	case allowed != nil && !strings.Contains(kind, "List"):
		f.Type, f.Options, f.Value = ui.Select, ui.Options(allowed...), query.Val(value)
		if !f.Offers(f.Value) {
			f.Options, f.Required = slices.Insert(f.Options, 0, ui.Option{Label: "Choose…"}), true
		}
	default:
		f.Options = ui.Options(allowed...)
		if f = textfield.With(f, query.Val(value)); allowed == nil {
			f = d.offer(f, kind, value)
		}
	}
	return f
}

func (d *draft) capabilityFields() []ui.Field {
	labels := map[string]string{
		"CAPABILITY_IAM":         "The stack may create IAM resources",
		"CAPABILITY_NAMED_IAM":   "The stack may create IAM resources with custom names",
		"CAPABILITY_AUTO_EXPAND": "The template may be transformed",
	}
	f := ui.Field{Name: "Capabilities", Label: "Capabilities", Type: ui.Checkboxes, Causes: []string{"capabilit"},
		Help: query.Val(d.summary.CapabilitiesReason), Values: query.Val(d.stack).Capabilities}
	for _, name := range d.summary.Capabilities {
		f.Options = append(f.Options, ui.Option{Value: name, Label: cmp.Or(labels[name], name)})
	}
	if f.Options == nil {
		return nil
	}
	return []ui.Field{f}
}

func (d *draft) roleField() ui.Field {
	f := ui.Field{Name: "RoleARN", Label: "Role", Value: query.Val(query.Val(d.stack).RoleARN),
		Causes: []string{"cannot be assumed"}, Options: []ui.Option{{Label: "None: use my permissions"}},
		Help: "The stack makes its calls as this role, which must trust cloudformation.amazonaws.com."}
	if f.Value != "" { // a stack cannot lose its role
		f.Options = []ui.Option{{Value: f.Value, Label: entity.NameOf(f.Value)}}
	}
	read := func(r *page.Request) (options []ui.Option, _ error) {
		roles, err := entity.Role.All(r)
		for _, role := range roles {
			if strings.Contains(role.Trust, "cloudformation.amazonaws.com") && role.ARN != f.Value {
				options = append(options, ui.Option{Value: role.ARN, Label: role.Name})
			}
		}
		return options, err
	}
	return lookup.Choice(d.r, f, lookup.CachedChoices("roles for stacks, without "+f.Value, entity.Watch, read))
}

func (d *draft) tags() string { return tagLines(query.Val(d.stack).Tags) }

func tagLines(tags []wire.Tag) string {
	var b strings.Builder
	for _, t := range tags {
		fmt.Fprintf(&b, "%s=%s\n", *t.Key, query.Val(t.Value))
	}
	return b.String()
}

// input returns the members that CreateStack and CreateChangeSet share.
func (d *draft) input() (*wire.CreateChangeSetInput, error) {
	in := &wire.CreateChangeSetInput{TemplateBody: d.source.body, TemplateURL: d.source.url,
		UsePreviousTemplate: service.Optional(d.keepsTemplate()), RoleARN: d.r.Optional("RoleARN"),
		Capabilities: d.r.Values("Capabilities")}
	for _, p := range d.summary.Parameters {
		if given := d.parameter(p); given != nil {
			in.Parameters = append(in.Parameters, *given)
		}
	}
	if textfield.Unchanged(d.r, "Tags", d.tags()) {
		return in, nil
	}
	in.Tags = []wire.Tag{} // an empty list removes them
	for line := range strings.FieldsFuncSeq(strings.TrimSpace(d.r.Text("Tags")), func(r rune) bool { return r == '\n' }) {
		key, value, ok := strings.Cut(line, "=")
		if !ok {
			return nil, page.Invalid("Tags", "Write each tag as key=value.")
		}
		in.Tags = append(in.Tags, wire.Tag{Key: new(strings.TrimSpace(key)), Value: new(strings.TrimSpace(value))})
	}
	return in, nil
}

// parameter returns what the user has entered for a parameter, or nil for the default.
func (d *draft) parameter(p wire.ParameterDeclaration) *wire.Parameter {
	name, previous := "parameter."+*p.ParameterKey, d.previous(*p.ParameterKey)
	shown := cmp.Or(previous, p.DefaultValue)
	unchanged := shown != nil && textfield.Unchanged(d.r, name, *shown)
	value := strings.TrimSpace(d.r.Text(name))
	if query.Val(p.NoEcho) {
		value = d.r.Text(name)
		unchanged = value == ""
	} else if strings.HasPrefix(query.Val(p.ParameterType), "List<AWS::") {
		value, unchanged = checked(d.r.Values(name), query.Val(shown))
	}
	switch {
	case !unchanged:
		return &wire.Parameter{ParameterKey: p.ParameterKey, ParameterValue: &value}
	case previous != nil:
		return &wire.Parameter{ParameterKey: p.ParameterKey, UsePreviousValue: new(true)}
	}
	return nil
}
