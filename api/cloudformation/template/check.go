package template

import (
	"slices"
	"strings"

	"eucad/store/cloud"
)

// A checker checks a template after its transforms, and fills in the Template's resources and outputs.
type checker struct {
	*Template
	eval *evaluator // nil for Document.Check, which considers only what is unconditional

	declared   *Node    // the Resources section
	needs      []string // of the resource that is being read
	unresolved []use
}

func checkName(kind, name string, line int) error {
	switch {
	case !consistsOf(name, ""):
		return formatError(line, "%s name %s is non alphanumeric.", kind, name)
	case len(name) > maxName:
		return formatError(line, "%s name %s is longer than %d characters.", kind, name, maxName)
	}
	return nil
}

func tooMany(section *Node, what string, limit int) error {
	return formatError(section.line, "Number of %s, %d, is greater than maximum allowed, %d",
		what, len(section.keys), limit)
}

// nameList formats names for a message, and shortens a long list.
func nameList(names []string) verbatim {
	const limit = 50
	shown := make([]string, min(len(names), limit))
	for i := range shown {
		shown[i] = cloud.Clip(names[i])
	}
	if len(names) > limit {
		shown = append(shown, "...")
	}
	return verbatim(strings.Join(shown, ", "))
}

// checkDeclarations checks the sections that do not depend on resources.
func (c *checker) checkDeclarations() error {
	for _, name := range []string{"Mappings", "Conditions", "Rules", "Resources", "Outputs"} {
		for key, n := range c.root.get(name).members() {
			if strings.HasPrefix(key, forEachPrefix) {
				return needsExtensions(n, "Fn::ForEach")
			}
		}
	}
	if err := c.checkMappings(); err != nil {
		return err
	}
	if err := c.checkConditions(); err != nil {
		return err
	}
	return c.checkRuleSyntax()
}

func (c *checker) checkMappings() error {
	if c.mappings != nil && len(c.mappings.keys) > maxMappings {
		return tooMany(c.mappings, "mappings", maxMappings)
	}
	for name, mapping := range c.mappings.members() {
		if !mapping.isMap() {
			return formatError(mapping.line, "Every Mappings member %s must be a map", name)
		}
		for key, row := range mapping.members() {
			if !row.isMap() {
				return formatError(row.line, "Every Mappings member %s must be a map", key)
			}
			if len(row.keys) > maxMappingAttributes {
				return tooMany(row, "mapping attributes", maxMappingAttributes)
			}
			for _, value := range row.members() {
				if !value.isText() && !value.isList() {
					return formatError(value.line, "Every Mappings attribute must be a String or a List.")
				}
			}
		}
	}
	return nil
}

// onlyParameters checks a use in a condition or rule.
func (c *checker) onlyParameters(u use) error {
	if _, ok := c.values[u.name]; ok && !u.getAtt {
		return nil
	}
	return formatError(u.line,
		"Unresolved dependencies [%s]. Cannot reference resources in the %s block of the template",
		u.name, u.block)
}

func (c *checker) checkConditions() error {
	section := c.root.get("Conditions")
	if !section.isMap() {
		return nil
	}
	needs := map[string][]string{}
	for name, n := range section.members() {
		w := walker{Template: c.Template, visit: c.onlyParameters}
		w.condition = func(other string) { needs[name] = append(needs[name], other) }
		if err := w.walkTruth(n, place{block: "Conditions", static: "a condition"}); err != nil {
			return err
		}
	}
	if _, cycle := sortGraph(section.keys, func(name string) []string { return needs[name] }); cycle != nil {
		return formatError(section.get(cycle[0]).line, "Circular dependency between conditions: [%s]", nameList(cycle))
	}
	return nil
}

func (c *checker) checkRuleSyntax() error {
	w := walker{Template: c.Template, visit: c.onlyParameters}
	p := place{block: "Rules", static: "a rule"}
	for name, rule := range c.root.get("Rules").members() {
		if !rule.get("Assertions").isList() {
			return formatError(rule.line, "[/Rules/%s] Every Rules member must contain a list of Assertions.", name)
		}
		if n := rule.get("RuleCondition"); n != nil {
			if err := w.walkTruth(n, p); err != nil {
				return err
			}
		}
		for _, assertion := range rule.get("Assertions").items {
			if assertion.get("Assert") == nil {
				return formatError(assertion.line, "[/Rules/%s] Every assertion must contain an Assert member.", name)
			}
			if err := w.walkTruth(assertion.get("Assert"), p); err != nil {
				return err
			}
		}
	}
	return nil
}

// applies reports whether the resource or output n certainly exists.
func (c *checker) applies(n *Node, block string) (bool, error) {
	name := n.get("Condition")
	switch {
	case name == nil:
		return true, nil
	case !name.isText():
		return false, formatError(name.line, "Every Condition member must be a string.")
	case c.conditions[name.text()] == nil:
		return false, formatError(name.line, "Unresolved dependencies [%s]. No such condition for the %s block of the "+
			"template", name.text(), block)
	case c.eval == nil:
		return false, nil
	}
	return c.eval.holds(name, name.text())
}

// record checks a use in a resource or output, and notes what it depends on.
func (c *checker) record(u use) error {
	if _, ok := c.values[u.name]; ok && !u.getAtt {
		return nil
	}
	switch declared := c.declared.get(u.name) != nil; {
	case !declared && u.getAtt:
		return templateError(u.line, "instance of Fn::GetAtt references undefined resource %s", u.name)
	case !declared, u.taken && c.eval != nil && c.resources[u.name] == nil:
		c.unresolved = append(c.unresolved, u)
		return nil
	case u.taken && c.resources[u.name] != nil:
		c.needs = append(c.needs, u.name)
		if u.attribute != "" {
			c.attributes = append(c.attributes, Use{Resource: u.name, Attribute: u.attribute, Line: u.line})
		}
	}
	return u.checkStatic(u.line)
}

func (c *checker) unresolvedError() error {
	if len(c.unresolved) == 0 {
		return nil
	}
	var names []string
	for _, u := range c.unresolved {
		names = append(names, u.name)
	}
	return formatError(c.unresolved[0].line, "Unresolved resource dependencies [%s] in the %s block of the template",
		nameList(sortedSet(names)), c.unresolved[0].block)
}

func (c *checker) readResourcesAndOutputs() error {
	if c.declared = c.root.get("Resources"); len(c.declared.keys) > maxResources {
		return tooMany(c.declared, "resources", maxResources)
	}
	c.resources = make(map[string]*Resource, len(c.declared.keys))
	all, names := make([]Resource, len(c.declared.keys)), make([]string, 0, len(c.declared.keys))
	for i, name := range c.declared.keys {
		n := c.declared.items[i]
		if err := checkName("Resource", name, n.line); err != nil {
			return err
		}
		if _, ok := c.values[name]; ok {
			return formatError(n.line, "%s is the name of both a parameter and a resource.", name)
		}
		all[i] = Resource{Name: name, Type: n.get("Type").text(), Line: n.line}
		if applies, err := c.applies(n, "Resources"); err != nil {
			return err
		} else if applies {
			c.resources[name], names = &all[i], append(names, name)
		} else {
			c.Omitted = append(c.Omitted, &all[i])
		}
	}
	w := &walker{Template: c.Template, eval: c.eval, visit: c.record, dynamic: map[string]bool{}}
	for i := range all {
		if err := c.readResource(w, &all[i], c.declared.items[i]); err != nil {
			return err
		}
	}
	if err := c.unresolvedError(); err != nil {
		return err
	}
	sorted, cycle := sortGraph(names, func(name string) []string { return c.resources[name].Needs })
	if cycle != nil {
		return faultf(c.resources[cycle[0]].Line, "Circular dependency between resources: [%s]", nameList(cycle))
	}
	for _, name := range sorted {
		c.Resources = append(c.Resources, c.resources[name])
	}
	return c.readOutputs(w)
}

func (c *checker) readResource(w *walker, r *Resource, n *Node) error {
	p := place{block: "Resources", taken: c.resources[r.Name] != nil}
	c.needs = nil
	for key, v := range n.members() {
		var err error
		switch key {
		case "Type", "Condition", "Version", "Description":
		case "Properties":
			if r.Properties, err = readObject(w, key, v, p); err == nil && r.Properties != nil {
				err = checkNulls(r.Name, v)
			}
		case "Metadata":
			r.Metadata, err = readObject(w, key, v, p)
		case "CreationPolicy":
			r.CreationPolicy, err = readObject(w, key, v, p)
		case "UpdatePolicy":
			r.UpdatePolicy, err = readObject(w, key, v, p)
		case "DependsOn":
			err = c.readDependsOn(v, p)
		case "DeletionPolicy":
			r.DeletionPolicy, err = c.readPolicy(w, key, v, p)
		case "UpdateReplacePolicy":
			r.UpdateReplacePolicy, err = c.readPolicy(w, key, v, p)
		default:
			err = faultf(v.line, "Invalid template resource property '%s'", key)
		}
		if err != nil {
			return err
		}
	}
	r.Needs = sortedSet(c.needs)
	return nil
}

func readObject(w *walker, key string, n *Node, p place) (*Node, error) {
	switch {
	case n.isNull():
		return nil, nil
	case !n.isMap():
		return nil, formatError(n.line, "Every %s member must be an object.", key)
	}
	return n, w.walk(n, p)
}

func checkNulls(resource string, n *Node) error {
	if path, line := findNull(n); line > 0 {
		return faultf(line, "[/Resources/%s/Properties%s] 'null' values are not allowed in templates", resource, path)
	}
	return nil
}

// findNull returns the keys that lead to the first null in n and its line, or 0.
func findNull(n *Node) (path string, line int) {
	if n.isNull() {
		return "", n.line
	}
	for i, item := range n.items {
		if path, line := findNull(item); line > 0 && n.fn != fnGetAZs {
			if n.kind == mapNode {
				path = "/" + n.keys[i] + path
			}
			return path, line
		}
	}
	return "", 0
}

func (c *checker) readDependsOn(n *Node, p place) error {
	for _, item := range n.oneOrMany() {
		if !item.isText() {
			return formatError(item.line, "DependsOn must be a string or list of strings.")
		}
		u := use{place: p, name: item.text(), line: item.line}
		if c.declared.get(u.name) == nil {
			c.unresolved = append(c.unresolved, u)
		} else if err := c.record(u); err != nil {
			return err
		}
	}
	return nil
}

func (c *checker) readPolicy(w *walker, key string, n *Node, p place) (string, error) {
	policy := n.text()
	shown := policy
	switch {
	case n.isCall():
		p.static = key
		if err := w.walk(n, p); err != nil || c.eval == nil || !p.taken {
			return "", err
		}
		mark := len(c.eval.secrets)
		v, err := c.eval.eval(n)
		if err != nil || isNoValue(v) {
			return "", err
		}
		if isUnknown(v) {
			return "", ErrUnknown
		}
		policy, _ = Text(v)
		shown = c.eval.shown(mark, policy)
	case !n.isText():
		return "", formatError(n.line, "Every %s member must be a string.", key)
	}
	if policy == "Delete" || policy == "Retain" || policy == "Snapshot" ||
		policy == "RetainExceptOnCreate" && key == "DeletionPolicy" {
		return policy, nil
	}
	return "", formatError(n.line, "Unrecognized %s %s", key, shown)
}

func (c *checker) readOutputs(w *walker) error {
	section := c.root.get("Outputs")
	if section != nil && len(section.keys) > maxOutputs {
		return tooMany(section, "outputs", maxOutputs)
	}
	for name, n := range section.members() {
		o, err := readOutput(name, n)
		if err != nil {
			return err
		}
		p := place{block: "Outputs"}
		if p.taken, err = c.applies(n, p.block); err != nil {
			return err
		}
		if err := w.walk(o.Value, p); err != nil {
			return err
		}
		if o.Export != nil {
			p.static = "the Name field of Export"
			if err := w.walk(o.Export, p); err != nil {
				return err
			}
		}
		if p.taken {
			c.Outputs = append(c.Outputs, o)
		}
	}
	slices.SortFunc(c.Outputs, func(a, b *Output) int { return strings.Compare(a.Name, b.Name) })
	return c.unresolvedError()
}

func readOutput(name string, n *Node) (*Output, error) {
	o := &Output{Name: name, Line: n.line, Value: n.get("Value"), Export: n.get("Export").get("Name")}
	if o.Value.isNull() {
		return nil, formatError(n.line, "Every Outputs member must contain a Value object")
	}
	for key, v := range n.members() {
		switch key {
		case "Condition":
		case "Value":
			if !v.mayBeText() {
				return nil, notString(v)
			}
		case "Description":
			if o.Description = v.text(); !v.isText() {
				return nil, formatError(v.line, "Every Description member must be a string.")
			}
		case "Export":
			if !o.Export.mayBeText() {
				return nil, formatError(v.line, "Output %s is malformed. The Name field of Export is required.", name)
			}
		default:
			return nil, faultf(v.line, "Invalid outputs property : [%s]", key)
		}
	}
	return o, checkName("Outputs", name, n.line)
}

func notString(value *Node) error {
	return formatError(value.line, "The Value field of every Outputs member must evaluate to a String.")
}
