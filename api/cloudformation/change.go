package cloudformation

import (
	"maps"
	"slices"

	"eucad/api/cloudformation/resource"
	"eucad/api/cloudformation/template"
	"eucad/api/cloudformation/wire"
	"eucad/api/service"
	cfn "eucad/store/module/cloudformation"
)

// addChange describes the planner's decision on a resource as a change set shows it.
func (p *proposal) addChange(k *kind, def *template.Resource, live *row, next *config, a action) {
	c := wire.ResourceChange{Action: new("Add"), LogicalResourceId: &def.Name, ResourceType: &def.Type,
		Scope: []string{}, Details: []wire.ResourceChangeDetail{}}
	if p.describing {
		c.AfterContext = p.context(next)
	}
	if a != create && p.describing {
		c.Action, c.PhysicalResourceId, c.BeforeContext = new("Modify"), &live.PhysicalID, p.context(&live.Applied)
		c.Replacement = new("False")
		for _, name := range changedProperties(&live.Applied, next) {
			p.addProperty(&c, k, def, name, &live.Applied, next)
		}
		p.addAttributes(&c, k, def, live, next)
		if *c.Replacement != "False" {
			c.PolicyAction = new("ReplaceAnd" + policyFor(new(cfn.Operation), &row{state: live.state,
				Resource: cfn.Resource{Type: def.Type, Retired: cfn.Replaced, UpdateReplacePolicy: def.UpdateReplacePolicy}}))
		}
	}
	p.changes = append(p.changes, c)
}

func (p *proposal) addRemoval(r *row) {
	p.changes = append(p.changes, wire.ResourceChange{Action: new("Remove"), LogicalResourceId: &r.LogicalID,
		PhysicalResourceId: &r.PhysicalID, ResourceType: &r.Type, PolicyAction: new(policyFor(new(cfn.Operation), r)),
		BeforeContext: p.context(&r.Applied), Scope: []string{}, Details: []wire.ResourceChangeDetail{}})
}

func (p *proposal) context(c *config) *string {
	sections := resource.Values{"Properties": c.Properties}
	if len(c.Metadata) > 0 {
		sections["Metadata"] = c.Metadata
	}
	if len(c.UpdatePolicy) > 0 { // it decides whether a group replaces its instances
		sections["UpdatePolicy"] = c.UpdatePolicy
	}
	return new(p.redactor.json(sections))
}

// addProperty adds the details of a changed property: one for each cause.
func (p *proposal) addProperty(
	c *wire.ResourceChange, k *kind, def *template.Resource, name string, old, next *config,
) {
	recreation, certain := k.recreation(name, old, next), !resource.HasUnknown(next.Properties[name])
	if k.Recreate {
		recreation = resource.Always
	}
	target := p.target("Properties", "/Properties/"+name, old.Properties[name], next.Properties[name])
	if target.Name, target.RequiresRecreation = &name, new(string(recreation)); name == "Tags" {
		target.Attribute, target.Name = new("Tags"), nil
	}
	detail := func(evaluation, source, cause string) {
		addDetail(c, wire.ResourceChangeDetail{Target: target, Evaluation: &evaluation, ChangeSource: &source,
			CausingEntity: service.Optional(cause)})
	}
	before, indirect := len(c.Details), false
	for _, ref := range p.template.References(def.Properties.Member(name)) {
		switch a := p.pending[ref.Name]; {
		case ref.Parameter && p.previous.Values[ref.Name] != p.version.Values[ref.Name]:
			indirect = true
			detail("Static", "ParameterReference", ref.Name)
		case ref.Parameter || a == keep || a == record:
		case ref.Attribute == "" && a.creates():
			certain = certain || !p.uncertain[ref.Name]
			detail("Static", "ResourceReference", ref.Name)
		case ref.Attribute != "" && resource.HasUnknown(next.Properties[name]):
			detail("Dynamic", "ResourceAttribute", ref.Name+"."+ref.Attribute)
		}
	}
	switch {
	case indirect || len(c.Details) == before && !certain:
		detail("Dynamic", "DirectModification", "")
	case len(c.Details) == before:
		detail("Static", "DirectModification", "")
	}
	switch {
	case recreation == resource.Always && certain:
		c.Replacement = new("True")
	case recreation != resource.Never && *c.Replacement == "False":
		c.Replacement = new("Conditional")
	}
	p.uncertain[def.Name] = *c.Replacement == "Conditional"
}

// addAttributes adds the details of the changes outside the properties.
func (p *proposal) addAttributes(c *wire.ResourceChange, k *kind, def *template.Resource, live *row, next *config) {
	old := &live.Applied
	for _, a := range []struct {
		name      string
		old, next any
	}{
		{"Metadata", old.Metadata, next.Metadata}, {"CreationPolicy", old.CreationPolicy, next.CreationPolicy},
		{"UpdatePolicy", old.UpdatePolicy, next.UpdatePolicy}, {"DeletionPolicy", live.DeletionPolicy, def.DeletionPolicy},
		{"UpdateReplacePolicy", live.UpdateReplacePolicy, def.UpdateReplacePolicy},
	} {
		if !resource.Equal(a.old, a.next) {
			addDetail(c, wire.ResourceChangeDetail{Target: p.target(a.name, "/"+a.name, a.old, a.next),
				Evaluation: new("Static"), ChangeSource: new("DirectModification")})
		}
	}
	if k.tagged() && !maps.Equal(old.Tags, next.Tags) {
		addDetail(c, wire.ResourceChangeDetail{Evaluation: new("Static"),
			Target: p.target("Tags", "/Tags", resource.Pairs(old.Tags), resource.Pairs(next.Tags))})
	}
	if name := p.followed(k, next); name != "" {
		addDetail(c, wire.ResourceChangeDetail{Evaluation: new("Dynamic"), ChangeSource: new("Automatic"),
			Target: &wire.ResourceTargetDefinition{Attribute: new("Properties"), Name: &name,
				RequiresRecreation: new("Never")}})
	}
	if k.name == stackType && len(c.Details) == 0 {
		addDetail(c, wire.ResourceChangeDetail{Evaluation: new("Dynamic"), ChangeSource: new("Automatic"),
			Target: &wire.ResourceTargetDefinition{Attribute: new("Properties"), RequiresRecreation: new("Never")}})
	}
}

func (p *proposal) followed(k *kind, next *config) string {
	return k.followed(next, p.live, func(other *row) bool { return p.pending[other.LogicalID] == update })
}

func (p *proposal) target(attribute, path string, old, next any) *wire.ResourceTargetDefinition {
	t := &wire.ResourceTargetDefinition{Attribute: &attribute, Path: &path, RequiresRecreation: new("Never"),
		BeforeValue: service.Optional(p.redactor.json(old)), AfterValue: service.Optional(p.redactor.json(next)),
		AttributeChangeType: new("Modify")}
	if t.BeforeValue == nil {
		t.AttributeChangeType = new("Add")
	} else if t.AfterValue == nil {
		t.AttributeChangeType = new("Remove")
	}
	return t
}

func addDetail(c *wire.ResourceChange, d wire.ResourceChangeDetail) {
	if c.Details = append(c.Details, d); !slices.Contains(c.Scope, *d.Target.Attribute) {
		c.Scope = append(c.Scope, *d.Target.Attribute)
	}
}

// withoutValues removes what only IncludePropertyValues shows.
func withoutValues(c *wire.ResourceChange) {
	c.BeforeContext, c.AfterContext = nil, nil
	for _, d := range c.Details {
		d.Target.BeforeValue, d.Target.AfterValue, d.Target.Path, d.Target.AttributeChangeType = nil, nil, nil, nil
	}
}
