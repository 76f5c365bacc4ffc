package template

import (
	"errors"
	"slices"
)

// A Scope is what a template needs to know about its stack. Errors of its functions pass through Bind unchanged.
type Scope struct {
	Parameters map[string]string // all of them, with Systems Manager types resolved and lists comma-separated
	Hidden     map[string]bool   // further parameters to treat as NoEcho
	Unknown    map[string]bool   // parameters whose values are not known yet

	AccountID, Region, StackID, StackName, URLSuffix string
	NotificationARNs                                 []string

	// Include reads a snippet for AWS::Include.
	Include func(location string) ([]byte, error)
	// Describe answers Fn::RefAll, Fn::ValueOf and Fn::ValueOfAll in rules. The function is one of these names, and
	// id is "" except for Fn::ValueOf.
	Describe  func(function, awsType, id, attribute string) ([]string, error)
	SkipRules bool

	// New extends Document.CheckNew to snippets and to the values of parameters and mappings.
	New bool
}

// Bind applies the transforms, checks the rules, decides the conditions, checks the references and orders the
// resources. It leaves the constraints of parameters to Parameter.Check.
func (d *Document) Bind(s Scope) (_ *Template, err error) {
	defer func() { err = explain(d.body, err) }()
	if d.macro != nil {
		return nil, unservedTransform(d.macro)
	}
	var missing []string
	for _, p := range d.Parameters {
		if _, ok := s.Parameters[p.Name]; !ok && !s.Unknown[p.Name] {
			missing = append(missing, p.Name)
		}
	}
	if len(missing) > 0 {
		return nil, faultf(0, "Parameters: [%s] must have values", nameList(missing))
	}
	t := d.newTemplate(s)
	t.isNew = s.New
	t.adopt(d.root)
	e := &evaluator{Template: t, budget: maxBind}
	if len(d.Transforms) > 0 {
		err := transform(e, s.Include)
		if errors.Is(err, ErrUnknown) && len(s.Unknown) == 0 { // transforms run before the conditions are checked
			err = templateError(0, "a transform uses a condition that depends on more than parameters")
		}
		if err != nil {
			return nil, err
		}
	}
	c := &checker{Template: t, eval: e}
	if err := c.checkDeclarations(); err != nil {
		return nil, err
	}
	if !s.SkipRules {
		e.describe = s.Describe
		if err := e.checkRules(); err != nil {
			return nil, err
		}
	}
	for name, n := range t.root.get("Conditions").members() {
		if _, err := e.decide(n, name); err != nil {
			return nil, err
		}
	}
	if err := c.readResourcesAndOutputs(); err != nil {
		return nil, err
	}
	if err := e.dryRun(); err != nil {
		return nil, err
	}
	return t, nil
}

func (d *Document) newTemplate(s Scope) *Template {
	t := &Template{extended: slices.Contains(d.Transforms, extensionsTransform), values: map[string]binding{
		"AWS::AccountId":        {value: s.AccountID},
		"AWS::NotificationARNs": {value: anyList(s.NotificationARNs)},
		"AWS::NoValue":          {value: noValue{}},
		"AWS::Partition":        {value: "aws"},
		"AWS::Region":           {value: s.Region},
		"AWS::StackId":          {value: s.StackID},
		"AWS::StackName":        {value: s.StackName},
		"AWS::URLSuffix":        {value: s.URLSuffix},
	}}
	for _, p := range d.Parameters {
		kind, value := p.Kind(), s.Parameters[p.Name]
		b := binding{value: value, hidden: p.strictNoEcho || s.Hidden[p.Name], awsType: kind.AWS}
		if kind.List {
			b.value = anyList(splitList(value))
		}
		if s.Unknown[p.Name] {
			b.value = Unknown{}
		} else if b.hidden || p.NoEcho {
			b.secrets = sortedSet(scalars([]string{value}, b.value))
			b.secrets = slices.DeleteFunc(b.secrets, func(s string) bool { return s == "" })
		}
		t.values[p.Name] = b
	}
	return t
}

// adopt makes root the template's tree, with all conditions undecided.
func (t *Template) adopt(root *Node) {
	t.root, t.mappings, t.conditions = root, root.get("Mappings"), map[string]*condition{}
	for name, n := range root.get("Conditions").members() {
		t.conditions[name] = &condition{node: n}
	}
}

// dryRun evaluates all that the stack will evaluate, to find missing mappings, bad indexes and excessive sizes early.
func (e *evaluator) dryRun() error {
	for _, r := range e.Resources {
		for _, n := range [...]*Node{r.Properties, r.Metadata, r.CreationPolicy, r.UpdatePolicy} {
			if _, err := e.try(n); err != nil {
				return err
			}
		}
	}
	for _, o := range e.Outputs {
		for _, n := range [...]*Node{o.Value, o.Export} {
			v, err := e.try(n)
			if err != nil {
				return err
			}
			switch v.(type) {
			case []any, map[string]any:
				return notString(n)
			}
		}
	}
	return nil
}

// try evaluates n within both Eval's limit and what remains of Bind's.
func (e *evaluator) try(n *Node) (any, error) {
	if n == nil {
		return nil, nil
	}
	reserve := max(e.budget-maxEval, 0)
	e.budget, e.secrets = e.budget-reserve, e.secrets[:0]
	v, err := e.eval(n)
	e.budget += reserve
	return v, err
}

// Processed returns the template after its transforms, as JSON. It has no values of NoEcho parameters, except for
// defaults that the template itself spells out.
func (t *Template) Processed() []byte {
	e := &evaluator{Template: t, budget: maxBind}
	var write func([]byte, *Node) ([]byte, error)
	write = func(b []byte, n *Node) ([]byte, error) {
		if n.kind == scalarNode {
			return appendJSON(b, n.value), nil
		}
		extension := n.fn == fnLength || n.fn == fnToJSONString || n.fn == fnFindInMap && len(n.arg().items) == 4
		if t.extended && extension {
			if v, err := e.try(n); err == nil && len(e.secrets) == 0 && !hasUnknown(v) && !isNoValue(v) {
				return appendJSON(b, v), nil
			}
		}
		return appendElements(b, n, write)
	}
	b, _ := write(nil, t.root) // write returns no errors
	return b
}
