package simulator

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"eucad/api/authz"
	"eucad/api/iam/policydoc"
	"eucad/api/iam/wire"
	"eucad/api/policy"
	"eucad/api/query"
	"eucad/store/base/arn"
	"eucad/store/cloud"
	"eucad/store/module/iam"
)

// Limits of a request.
const (
	maxResources = 1000
	maxKeys      = 256
)

func invalid(format string, args ...any) error { return cloud.Faultf("InvalidInput", format, args...) }

// Parse returns the identity policies in a list parameter.
func Parse(parameter string, texts []string) ([]Document, error) {
	all := make([]Document, len(texts))
	for i, text := range texts {
		var err error
		if all[i], err = parse(fmt.Sprint(parameter, ".", i+1), text, policydoc.Identity); err != nil {
			return nil, err
		}
	}
	return all, nil
}

func parse(id, text string, parser func(string) (*policy.Policy, error)) (Document, error) {
	p, err := parser(text)
	if err != nil {
		return Document{}, invalid("%s is not a valid policy: %v", id, err)
	}
	return Document{Policy: p, Text: text, ID: id}, nil
}

func parseResourcePolicy(text string) (*policy.Policy, error) {
	p, err := policy.Parse(text)
	if err != nil {
		return nil, err
	}
	for _, s := range p.Statements {
		if s.Principal == nil && s.NotPrincipal == nil {
			return nil, s.Errorf("Missing required field Principal")
		}
	}
	return p, nil
}

// Apply validates a request's policies, caller, resources and context, and adds them to s.
func (s *Simulation) Apply(in *wire.SimulateCustomPolicyInput) error {
	return cmp.Or(s.addPolicies(in), s.setCaller(query.Val(in.CallerArn)), s.setResources(in),
		s.addContext(in.ContextEntries))
}

func (s *Simulation) addPolicies(in *wire.SimulateCustomPolicyInput) error {
	given, err := Parse("PolicyInputList", in.PolicyInputList)
	if err != nil {
		return err
	}
	s.Policies = append(s.Policies, given...)
	switch boundaries, err := Parse("PermissionsBoundaryPolicyInputList", in.PermissionsBoundaryPolicyInputList); {
	case err != nil:
		return err
	case len(boundaries) > 1:
		return invalid("Only one permissions boundary can be simulated.")
	case len(boundaries) == 1:
		s.Boundary = &boundaries[0]
	}
	for _, level := range in.OrderedOrganizationPolicyInputList {
		documents, err := Parse("ServiceControlPolicyInputList", level.ServiceControlPolicyInputList)
		if err != nil {
			return err
		}
		s.Limits = append(s.Limits, documents)
	}
	if in.ResourcePolicy == nil {
		return nil
	}
	if in.CallerArn == nil && s.Caller.ARN == "" {
		return invalid("CallerArn is required with a ResourcePolicy.")
	}
	document, err := parse("ResourcePolicy", *in.ResourcePolicy, parseResourcePolicy)
	s.ResourcePolicy = &document
	return err
}

// setCaller knows a caller only by its ARN: the request is not authorized to read that user's tags.
func (s *Simulation) setCaller(arn string) error {
	if arn == "" || arn == s.Caller.ARN {
		// Without an ARN the caller would be the root user, who needs no policy.
		s.Caller.ARN = cmp.Or(s.Caller.ARN, iam.ARN(s.Account, string(iam.User), "/", ""))
		return nil
	}
	account, t, _, name := iam.ParseARN(arn)
	if policy.Account(account) == "" || !slices.Contains([]string{"user", "group", "role"}, t) {
		return invalid("CallerArn must be the ARN of a user, group or role.")
	}
	s.Account, s.Caller, s.Keys = account, policy.Identity{ARN: arn}, nil
	s.Keys.Add("aws:PrincipalArn", arn)
	s.Keys.Add("aws:PrincipalAccount", account)
	if t == string(iam.User) {
		s.Keys.Add("aws:username", name)
	}
	return nil
}

// scenarios are the resource types that each ResourceHandlingOption requires.
var scenarios = map[string]string{
	"EC2-VPC-InstanceStore":        "instance image security-group network-interface",
	"EC2-VPC-InstanceStore-Subnet": "instance image security-group network-interface subnet",
	"EC2-VPC-EBS":                  "instance image security-group network-interface volume",
	"EC2-VPC-EBS-Subnet":           "instance image security-group network-interface subnet volume",
}

func (s *Simulation) setResources(in *wire.SimulateCustomPolicyInput) error {
	if s.Resources = in.ResourceArns; len(s.Resources) > maxResources {
		return invalid("A simulation can have at most %d resources.", maxResources)
	}
	for _, text := range s.Resources {
		if _, ok := arn.Split(text); text != "*" && !ok {
			return invalid("The resource %s is neither * nor a valid ARN.", cloud.Clip(text))
		}
	}
	if in.ResourceOwner != nil {
		if s.Owner = policy.Account(*in.ResourceOwner); s.Owner == "" {
			return invalid("ResourceOwner must be an account's ID or the ARN of its root user.")
		}
	}
	if in.ResourceHandlingOption == nil {
		return nil
	}
	required, ok := scenarios[*in.ResourceHandlingOption]
	if !ok {
		return invalid("The ResourceHandlingOption %s is not supported.", cloud.Clip(*in.ResourceHandlingOption))
	}
	for t := range strings.FieldsSeq(required) {
		if !slices.ContainsFunc(s.Resources, func(text string) bool { return strings.Contains(text, ":"+t+"/") }) {
			return invalid("%s requires a resource of type %s.", *in.ResourceHandlingOption, t)
		}
	}
	return nil
}

// valueTypes has a test of the values of each ContextKeyType. Each type also exists as a list.
var valueTypes = map[string]func(string) bool{
	"string":  func(string) bool { return true },
	"numeric": func(v string) bool { return parses(strconv.ParseFloat(v, 64)) },
	"boolean": func(v string) bool { return strings.EqualFold(v, "true") || strings.EqualFold(v, "false") },
	"ip":      func(v string) bool { return parses(netip.ParseAddr(v)) || parses(netip.ParsePrefix(v)) },
	"binary":  func(v string) bool { return parses(base64.StdEncoding.DecodeString(v)) },
	"date": func(v string) bool {
		return parses(time.Parse(time.RFC3339, v)) || parses(time.Parse(time.DateOnly, v)) ||
			parses(strconv.ParseInt(v, 10, 64))
	},
}

func parses[T any](_ T, err error) bool { return err == nil }

// addContext adds keys, which override those of the caller.
func (s *Simulation) addContext(entries []wire.ContextEntry) error {
	if len(entries) > maxKeys {
		return invalid("A simulation can have at most %d context entries.", maxKeys)
	}
	var keys authz.Keys
	for _, e := range entries {
		name := query.Val(e.ContextKeyName)
		valueType, isList := strings.CutSuffix(query.Val(e.ContextKeyType), "List")
		valid := valueTypes[valueType]
		switch _, repeated := keys.Find(name); {
		case name == "":
			return invalid("A context entry needs a ContextKeyName.")
		case repeated:
			return invalid("The context key %s is given twice.", name)
		case valid == nil:
			return invalid("The context key %s has no valid ContextKeyType.", name)
		case !isList && len(e.ContextKeyValues) > 1:
			return invalid("The context key %s has several values, so its type must be %sList.", name, valueType)
		case slices.ContainsFunc(e.ContextKeyValues, func(v string) bool { return !valid(v) }):
			return invalid("A value of the context key %s is not of type %s.", name, valueType)
		}
		keys.Add(name, e.ContextKeyValues...)
	}
	s.Keys = append(keys, s.Keys...)
	return nil
}
