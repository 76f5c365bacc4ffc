package cloudformation

import (
	"maps"
	"slices"
	"strings"

	"eucad/api/cloudformation/resource"
	"eucad/api/cloudformation/resource/schema"
	"eucad/api/cloudformation/template"
	"eucad/api/policy"
	"eucad/store/cloud"
)

const (
	capabilityIAM      = "CAPABILITY_IAM"
	capabilityNamedIAM = "CAPABILITY_NAMED_IAM"
	capabilityExpand   = "CAPABILITY_AUTO_EXPAND"

	insufficientCapabilities = "InsufficientCapabilitiesException"
)

// checkDeclared finds the unserved types and the unknown properties of a template that cannot be evaluated. It skips
// the resources that a condition may leave out.
func (p *proposal) checkDeclared(doc *template.Document) {
	for _, def := range doc.Resources() {
		if def.Conditional {
			continue
		}
		k := kindOf(def.Type)
		if k == nil {
			p.refuseType(def.Line, def.Name, def.Type)
			continue
		}
		for _, name := range slices.Sorted(maps.Keys(def.Properties)) {
			if k.schema.Properties.Members[name] == nil && !k.open() && !strings.HasPrefix(name, "Fn::") {
				p.refuse(def.Properties[name], "%s (%s): %s is not a property of this type", def.Name, def.Type,
					cloud.Clip(name))
			}
		}
	}
}

// checkResource finds the problems of an evaluated resource.
func (p *proposal) checkResource(k *kind, def *template.Resource, c *config) {
	report := func(section *template.Node, prefix string, problems []resource.Problem) {
		for _, problem := range problems {
			line := max(def.Line, section.LineOf(strings.Split(problem.Path, ".")...))
			p.refuse(line, "%s (%s): %s%s %s", def.Name, def.Type, prefix, cloud.Clip(problem.Path), problem.Message)
		}
	}
	report(def.Properties, "", k.validate(c.Properties))
	if k.Signals { // AWS ignores these policies on other types
		report(def.CreationPolicy, "CreationPolicy.", checkPolicy("CreationPolicy", c.CreationPolicy))
	}
	if k.name == groupType {
		report(def.UpdatePolicy, "UpdatePolicy.", checkPolicy("UpdatePolicy", c.UpdatePolicy))
	}
	if (def.DeletionPolicy == "Snapshot" || def.UpdateReplacePolicy == "Snapshot") && k.Snapshot == nil {
		p.refuse(def.Line, "%s (%s): this type does not support the policy Snapshot", def.Name, def.Type)
	}
}

func checkPolicy(section string, values resource.Values) []resource.Problem {
	problems := new(resource.Type).Validate(schema.Policy(section), values)
	for _, path := range []string{"ResourceSignal.Timeout", "AutoScalingRollingUpdate.PauseTime"} {
		if _, err := values.Duration(path, 0); err != nil {
			problems = append(problems, resource.Problem{Path: path,
				Message: "must be an ISO 8601 duration of at most 12 hours, such as PT15M"})
		}
	}
	return problems
}

// iamTypes are those that need a capability, with the property that makes it CAPABILITY_NAMED_IAM.
var iamTypes = map[string]string{
	"AWS::IAM::AccessKey": "", "AWS::IAM::Group": "GroupName", "AWS::IAM::GroupPolicy": "",
	"AWS::IAM::InstanceProfile": "InstanceProfileName", "AWS::IAM::ManagedPolicy": "ManagedPolicyName",
	"AWS::IAM::Policy": "", "AWS::IAM::Role": "RoleName", "AWS::IAM::RolePolicy": "", "AWS::IAM::User": "UserName",
	"AWS::IAM::UserPolicy": "", "AWS::IAM::UserToGroupAddition": "",
}

// capabilityFor returns the capability that a resource needs, or "".
func capabilityFor(typeName string, has func(property string) bool) string {
	switch name, ok := iamTypes[typeName]; {
	case !ok:
		return ""
	case name != "" && has(name):
		return capabilityNamedIAM
	}
	return capabilityIAM
}

func lacks(capability string) error {
	return cloud.Faultf(insufficientCapabilities, "Requires capabilities : [%s]", capability)
}

// checkTypes applies the request's capabilities and its list of permitted types.
func (p *proposal) checkTypes(in *request) error {
	granted, missing := in.settings.Capabilities, ""
	for _, def := range p.template.Resources {
		if len(in.resourceTypes) > 0 && !slices.ContainsFunc(in.resourceTypes, func(pattern string) bool {
			return policy.Match(pattern, def.Type)
		}) {
			return invalid("Resource type %s is not allowed by parameter ResourceTypes [%s]", def.Type,
				listOf(in.resourceTypes))
		}
		need := capabilityFor(def.Type, p.configs[def.Name].Properties.Has)
		if !slices.Contains(granted, need) && !slices.Contains(granted, capabilityNamedIAM) {
			missing = max(missing, need) // CAPABILITY_NAMED_IAM sorts last
		}
	}
	if missing != "" {
		return lacks(missing)
	}
	return nil
}
