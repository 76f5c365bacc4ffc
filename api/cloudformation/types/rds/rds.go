// Package rds has the resource types AWS::RDS::*.
package rds

import (
	"context"
	"strings"

	"eucad/api/cloudformation/resource"
	"eucad/store/cloud"
)

type (
	operation = resource.Operation
	step      = resource.Step
	values    = resource.Values
	names     = map[string]string
)

const (
	api    = "rds:"
	prefix = "AWS::RDS::"
)

// Types returns RDS's types.
func Types() resource.Table {
	return resource.Table{
		prefix + "DBCluster":               clusterType(),
		prefix + "DBClusterParameterGroup": parameterGroup("DBCluster").resourceType("cluster-pg"),
		prefix + "DBInstance":              instanceType(),
		prefix + "DBParameterGroup":        parameterGroup("DB").resourceType("pg"),
		prefix + "DBSubnetGroup":           subnetGroupType(),
		prefix + "EventSubscription":       subscriptionType(),
		prefix + "OptionGroup":             optionGroupType(),
	}
}

// tagging is that of a resource whose ARN ends in kind and its physical ID.
func tagging(kind string) *resource.Tagging {
	return resource.TagCalls{Add: api + "AddTagsToResource", Remove: api + "RemoveTagsFromResource",
		List: api + "ListTagsForResource", Listed: "TagList",
		Resource: func(s *step) values { return values{"ResourceName": s.ARN("rds", kind+":"+s.ID)} }}.Tagging()
}

// identifier adapts a generated name, which must be in lower case and have no two hyphens in a row.
func identifier(generated string, _ values) string {
	return strings.Join(strings.FieldsFunc(strings.ToLower(generated), func(r rune) bool { return r == '-' }), "-")
}

// column returns one member of each object in a list.
func column(item values, list, member string) []any {
	all := []any{}
	for _, row := range item.Maps(list) {
		all = append(all, row[member])
	}
	return all
}

// ignoreCase gives a description the template's spelling of the properties that RDS stores in lower case.
func ignoreCase(p, item values, properties string) {
	for name := range strings.FieldsSeq(properties) {
		if p.Has(name) && strings.EqualFold(p.String(name), item.String(name)) {
			item[name] = p[name]
		}
	}
}

// named completes a type whose actions are CreateNOUN, DescribeNOUNs and DeleteNOUN, and whose name is its ID.
func named(noun, name, arnKind string, t resource.Type) *resource.Type {
	t.Name, t.MaxName, t.AdaptName, t.Tags = name, 255, identifier, tagging(arnKind)
	t.Create.Action = api + "Create" + noun
	t.Read = operation{Action: api + "Describe" + noun + "s", ID: name}
	t.Delete.Do = func(ctx context.Context, s *step) error {
		return retryForInstances(ctx, s, s.Do(ctx, api+"Delete"+noun, values{name: s.ID}))
	}
	actual := t.Actual
	t.Actual = func(ctx context.Context, s *step, item values) error {
		delete(item, name) // it is the ID, apart from its case
		if actual == nil {
			return nil
		}
		return actual(ctx, s, item)
	}
	return &t
}

// retryForInstances retries a group's deletion while the stack deletes an instance that uses it. A replica inherits its
// source's groups, so the template has no dependency that would order the two deletions.
func retryForInstances(ctx context.Context, s *step, refusal error) error {
	if !strings.Contains(cloud.FaultCode(refusal), "GroupState") {
		return refusal
	}
	out, _ := s.Read(ctx, api+"DescribeDBInstances", nil) // without it, the refusal stands
	for _, item := range out.Maps("DBInstances") {
		if s.Doomed(item.String(instanceID)) && strings.Contains(resource.JSON(item), `GroupName":"`+s.ID+`"`) {
			return resource.Retry(refusal)
		}
	}
	return refusal
}

func subnetGroupType() *resource.Type {
	const name = "DBSubnetGroupName"
	return named("DBSubnetGroup", name, "subgrp", resource.Type{
		ID: "DBSubnetGroup." + name, Item: "DBSubnetGroups.0",
		Setters: []operation{{Action: api + "ModifyDBSubnetGroup", ID: name,
			Properties: "DBSubnetGroupDescription SubnetIds"}},
		Actual: func(_ context.Context, _ *step, item values) error {
			item["SubnetIds"] = column(item, "Subnets", "SubnetIdentifier")
			return nil
		},
	})
}

func optionGroupType() *resource.Type {
	return named("OptionGroup", "OptionGroupName", "og", resource.Type{
		ID: "OptionGroup.OptionGroupName", Item: "OptionGroupsList.0", Refused: "OptionConfigurations"})
}
