// Package elbv2 has the resource types AWS::ElasticLoadBalancingV2::*.
package elbv2

import (
	"context"
	"maps"
	"strconv"
	"strings"

	"eucad/api/cloudformation/resource"
	"eucad/store/module/elb"
)

type (
	step   = resource.Step
	values = resource.Values
)

// maxName is the limit of load balancers and target groups.
const maxName = 32

// Types returns the service's types.
func Types() resource.Table {
	const prefix = "AWS::ElasticLoadBalancingV2::"
	return resource.Table{
		prefix + "Listener":            listenerType(),
		prefix + "ListenerCertificate": certificateType(),
		prefix + "ListenerRule":        ruleType(),
		prefix + "LoadBalancer":        balancerType(),
		prefix + "TargetGroup":         targetGroupType(),
	}
}

func tagging() *resource.Tagging {
	return &resource.Tagging{
		Add: func(ctx context.Context, s *step, tags map[string]string) error {
			return s.Do(ctx, "elbv2:AddTags", values{"ResourceArns": s.ID, "Tags": tags})
		},
		Remove: func(ctx context.Context, s *step, keys []string) error {
			return s.Do(ctx, "elbv2:RemoveTags", values{"ResourceArns": s.ID, "TagKeys": keys})
		},
		List: func(ctx context.Context, s *step) (any, error) {
			out, err := s.Read(ctx, "elbv2:DescribeTags", values{"ResourceArns": s.ID})
			return out.Get("TagDescriptions.0.Tags"), err
		},
	}
}

// existsByName returns the Exists of a type whose creation returns an equal resource that has the same name.
func existsByName(action string) func(context.Context, *step) (bool, error) {
	return func(ctx context.Context, s *step) (bool, error) {
		_, err := s.Read(ctx, action, values{"Names": s.New["Name"]})
		return err == nil, resource.Ignore(err, "NotFound")
	}
}

// An attributeList is a property such as LoadBalancerAttributes.
type attributeList struct {
	owner string // "LoadBalancer"

	// model returns a resource with those properties, for the service's table of attributes. It is nil while the
	// properties that select the table are unknown.
	model func(p values) attributeModel
}

type attributeModel interface {
	AllAttributes() elb.Attributes
	CheckAttribute(name, value string) error
}

func (a attributeList) property() string { return a.owner + "Attributes" }

func (a attributeList) of(p values) map[string]string {
	m := map[string]string{}
	for _, pair := range p.Maps(a.property()) {
		m[pair.String("Key")] = pair.String("Value")
	}
	return m
}

// setter also resets the attributes that the template no longer has.
func (a attributeList) setter() resource.Operation {
	return resource.Operation{Coded: a.property() + ".Key " + a.property() + ".Value",
		Do: func(ctx context.Context, s *step) error {
			changes := map[string]string{}
			if model := a.model(s.New); model != nil {
				for name := range a.of(s.Old) {
					if value, ok := model.AllAttributes()[name]; ok {
						changes[name] = value
					}
				}
			}
			if maps.Copy(changes, a.of(s.New)); len(changes) == 0 {
				return nil
			}
			return s.Do(ctx, "elbv2:Modify"+a.property(), values{a.owner + "Arn": s.ID, "Attributes": changes})
		}}
}

func (a attributeList) check(p values) (problems []resource.Problem) {
	model := a.model(p)
	for i, pair := range p.Maps(a.property()) {
		name, value := pair.Known("Key"), pair.Known("Value")
		if model == nil || name == "" {
			continue
		}
		if initial, ok := model.AllAttributes()[name]; ok && value == "" {
			value = initial // only the name can be checked
		}
		if err := model.CheckAttribute(name, value); err != nil {
			message, _, _ := strings.Cut(resource.Describe(err), " (Error Code")
			problems = append(problems, resource.Problem{Path: a.property() + "." + strconv.Itoa(i),
				Message: "is refused: " + strings.TrimSuffix(message, ".")})
		}
	}
	return problems
}

// actual adds the current values of the declared attributes to a description.
func (a attributeList) actual(ctx context.Context, s *step, item values) error {
	declared := a.of(s.New)
	if len(declared) == 0 {
		return nil
	}
	out, err := s.Read(ctx, "elbv2:Describe"+a.property(), values{a.owner + "Arn": s.ID})
	var list []any
	for _, pair := range out.Maps("Attributes") {
		if _, ok := declared[pair.String("Key")]; ok {
			list = append(list, pair)
		}
	}
	item[a.property()] = list
	return err
}
