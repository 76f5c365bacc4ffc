package cloudformation

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"eucad/api/cloudformation/resource"
	"eucad/api/cloudformation/template"
	"eucad/api/cloudformation/wire"
	"eucad/store"
	"eucad/store/base/budget"
	"eucad/store/cloud"
	cfn "eucad/store/module/cloudformation"
)

// Limits on a stack together with its nested stacks. The first is AWS's.
const (
	maxFamilyResources = 2500
	maxFamilyStacks    = 200
	maxNesting         = 10
)

// A request asks for a new version of a stack.
type request struct {
	body       []byte             // nil for the previous template
	parameters map[string]*string // nil for the previous value
	settings   cfn.Settings       // but for the description and the parameters

	// These are for nested stacks; see template.Scope.
	hidden, unknown map[string]bool
	secrets         []string

	resourceTypes []string // patterns that all types must match
	changeSet     bool     // it is to be reviewed
	nestedSets    bool     // so are its nested stacks
	family        *family  // shared with the requests for nested stacks
}

// A family counts what a proposal and its nested ones have examined.
type family struct {
	stacks, resources, depth int
	matching                 time.Duration // spent on parameters' patterns

	bytes     int64 // see countMemory
	overQuota bool
}

func (f *family) exceeded() bool {
	return f.stacks > maxFamilyStacks || f.resources > maxFamilyResources || f.depth > maxNesting || f.overQuota
}

var errFamily = invalid("A stack and its nested stacks can have at most %d resources, %d stacks and %d levels.",
	maxFamilyResources, maxFamilyStacks, maxNesting)

// A proposal is a version that has passed all checks which need no changes, with the changes that it would make.
type proposal struct {
	evaluator
	family   *family
	previous *version // nil for a new stack
	leftover []*row   // of a cleanup that a restore has stopped
	redactor redactor
	problems []problem
	tagsOnly bool // see proposeTags

	changes []wire.ResourceChange
	configs map[string]*config   // by logical ID
	nested  map[string]*proposal // likewise
	outputs []cfn.Output

	describing bool            // the changes need their details
	uncertain  map[string]bool // resources that may or may not be replaced
}

type problem struct {
	line int
	text string
}

// propose checks a request against a stack, which need not be stored. ctx is the stack's principal, and reader that
// which reads the snippets of AWS::Include.
func (s *server) propose(ctx, reader context.Context, st *cfn.Stack, in *request) (*proposal, error) {
	p := &proposal{evaluator: evaluator{server: s, stack: st, pending: map[string]action{}, lookups: map[string]string{},
		version: &version{id: cfn.Key(st.ID, rand.Text()), Body: in.body, Settings: in.settings}},
		configs: map[string]*config{}, nested: map[string]*proposal{},
		describing: in.changeSet, uncertain: map[string]bool{}}
	p.redactor.add(in.secrets)
	err := p.check(ctx, reader, in)
	if f, ok := errors.AsType[*cloud.Fault](err); ok && !resource.IsThrottled(err) {
		switch message := p.redactor.message(f.Msg); { // clients do not expect other services' codes
		case f.Code == insufficientCapabilities:
			return nil, cloud.Faultf(insufficientCapabilities, "%s", message)
		case cloud.IsDenial(f.Code):
			return nil, cloud.Faultf(cloud.AccessDenied, "%s", message)
		default:
			return nil, invalid("%s", message)
		}
	}
	return p, err
}

func (p *proposal) check(ctx, reader context.Context, in *request) (err error) {
	v := p.version
	if p.stack.Pass > 0 { // for its previous template
		if err := budget.Reserve(ctx, maxObject); err != nil {
			return err
		}
	}
	if err := p.DB.Read(ctx, func(rx store.Rx) error { return p.load(ctx, rx) }); err != nil {
		return err
	}
	in.family = cmp.Or(in.family, new(family))
	p.family = in.family
	if in.family.stacks, in.family.depth = in.family.stacks+1, max(in.family.depth, p.stack.Depth); in.family.exceeded() {
		return errFamily
	}
	if v.Body == nil {
		if p.previous == nil {
			return invalid("UsePreviousTemplate cannot be used for a stack that has no template yet.")
		}
		v.Body = p.previous.Body
	}
	doc, err := parse(ctx, v.Body)
	if err != nil {
		return err
	}
	if v.Settings.Description = doc.Description; p.isNew(in) {
		if err := doc.CheckNew(); err != nil {
			return err
		}
	}
	if !in.changeSet && p.stack.ParentID == "" && slices.Contains(doc.Transforms, "AWS::LanguageExtensions") &&
		!slices.Contains(v.Settings.Capabilities, capabilityExpand) {
		return lacks(capabilityExpand)
	}
	if err = p.setParameters(ctx, doc, in); err == nil {
		p.template, err = doc.Bind(p.bindings(ctx, reader, in))
	}
	if cloud.FaultCode(err) != "" { // fixing that would be in vain if a type is not served
		p.checkDeclared(doc)
		return cmp.Or(p.refusal(err), err)
	} else if err != nil {
		return err
	}
	if len(doc.Transforms) > 0 { // they can make much of little
		if err := budget.Reserve(ctx, p.template.Memory()); err != nil {
			return err
		}
	}
	p.redactor.add(p.template.Secrets())
	if in.family.resources += len(p.template.Resources); in.family.exceeded() {
		return errFamily
	}
	if err := p.preview(ctx, in); err != nil {
		return err
	}
	if err := p.refusal(nil); err != nil {
		return err
	}
	if p.outputs, err = p.environment(ctx).outputs(); err != nil {
		return err
	}
	return p.checkTypes(in)
}

// isNew is false for a stored template. A nested stack's is read again in each update, so it counts while unchanged.
func (p *proposal) isNew(in *request) bool {
	return in.body != nil && (p.stack.ParentID == "" || p.previous == nil || !bytes.Equal(in.body, p.previous.Body))
}

func (p *proposal) load(ctx context.Context, rx store.Rx) (err error) {
	if p.previous, err = loadVersion(ctx, rx, latestVersion(p.stack)); p.previous == nil || err != nil {
		return err
	}
	rows, err := loadRows(ctx, rx, p.stack.ID)
	if err != nil {
		return err
	}
	for _, r := range rows {
		p.redactor.add(r.secrets())
		if status := p.stack.Status; r.Retired != "" && !status.InProgress() && !status.Failed() {
			p.leftover = append(p.leftover, r)
		}
	}
	p.live = liveRows(rows)
	return nil
}

func (p *proposal) bindings(ctx, reader context.Context, in *request) template.Scope {
	v := p.version
	scope := p.scope(p.stack, v)
	scope.Unknown, scope.SkipRules, v.Includes = in.unknown, len(in.unknown) > 0, map[string][]byte{}
	scope.New = p.isNew(in)
	scope.Include = func(location string) (b []byte, err error) {
		if in.body == nil {
			b = p.previous.Includes[location]
		}
		if b == nil {
			b, err = p.readObject(reader, location, p.redactor.text)
		}
		v.Includes[location] = b
		return b, cmp.Or(err, admit(ctx, b))
	}
	scope.Describe = func(function, awsType, id, attribute string) ([]string, error) {
		return p.describeForRule(ctx, function, awsType, id, attribute)
	}
	return scope
}

// preview examines each resource, in the order in which it would be changed.
func (p *proposal) preview(ctx context.Context, in *request) error {
	for _, def := range p.template.Resources {
		k, live := kindOf(def.Type), p.live[def.Name]
		p.pending[def.Name] = create
		if k == nil {
			p.refuseType(def.Line, def.Name, def.Type)
			continue
		}
		if live != nil && live.Type != def.Type {
			p.refuse(def.Line, "%s: Update of resource type is not permitted. It is %s.", def.Name, live.Type)
			continue
		}
		next, err := p.config(ctx, def)
		if err != nil {
			return cmp.Or(p.refusal(err), err)
		}
		p.configs[def.Name] = next
		p.redactor.add(next.Secrets)
		before := len(p.problems)
		p.checkResource(k, def, next)
		a := decide(k, def, live, next)
		if k.name == stackType && len(p.problems) == before {
			if a, err = p.previewNested(ctx, in, def, next, a); err != nil {
				return err
			}
		}
		if (a == keep || a == record) && p.followed(k, next) != "" {
			a = update
		}
		if p.pending[def.Name] = a; a != keep {
			p.addChange(k, def, live, next, a)
		}
	}
	for _, use := range p.template.Attributes() {
		if def := p.template.Resource(use.Resource); def != nil && kindOf(def.Type) != nil {
			if why := kindOf(def.Type).checkAttribute(use.Attribute); why != "" {
				p.refuse(use.Line, "%s (%s): the attribute %s %s", def.Name, def.Type, cloud.Clip(use.Attribute), why)
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(p.live)) {
		if p.template.Resource(name) == nil {
			p.addRemoval(p.live[name])
		}
	}
	for _, r := range p.leftover {
		p.addRemoval(r)
	}
	return nil
}

func (p *proposal) refuse(line int, format string, args ...any) {
	p.problems = append(p.problems, problem{line, fmt.Sprintf(format, args...)})
}

// refusal returns an error that lists all problems by line, or nil if there are none. other is a further Fault, or nil.
func (p *proposal) refusal(other error) error {
	const maxListed = 200
	if len(p.problems) == 0 {
		return nil
	}
	slices.SortStableFunc(p.problems, func(a, b problem) int { return a.line - b.line })
	lines := []string{"Template format error: this cloud cannot deploy the template. Nothing was changed."}
	for _, problem := range slices.Compact(p.problems[:min(len(p.problems), maxListed)]) {
		lines = append(lines, fmt.Sprintf("line %d: %s", problem.line, problem.text))
	}
	if n := len(p.problems) - maxListed; n > 0 {
		lines = append(lines, fmt.Sprintf("and %d more", n))
	}
	if f, ok := errors.AsType[*cloud.Fault](other); ok {
		lines = append(lines, f.Msg)
	}
	return invalid("%s", strings.Join(lines, "\n"))
}

// changed reports whether the proposal differs from the stack in any way.
func (p *proposal) changed() bool {
	if p.previous == nil || p.tagsOnly || len(p.changes) > 0 || p.stack.Status.Failed() {
		return true
	}
	old, next := &p.previous.Settings, &p.version.Settings
	if !maps.Equal(p.previous.Given, p.version.Given) || !maps.Equal(p.previous.Values, p.version.Values) ||
		!maps.Equal(old.Tags, next.Tags) || !slices.Equal(old.NotificationARNs, next.NotificationARNs) {
		return true
	}
	for i, o := range p.outputs {
		if o.Value != unknownValue && (i >= len(p.stack.Outputs) || !o.Equal(p.stack.Outputs[i])) {
			return true
		}
	}
	t, err := p.bind(p.stack, p.previous)
	var before, after any // as values, because the order of members is no change
	return err != nil || resource.Unmarshal(t.Processed(), &before) != nil ||
		resource.Unmarshal(p.template.Processed(), &after) != nil || !resource.Equal(before, after)
}
