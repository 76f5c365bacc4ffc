package ec2

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"

	"eucad/api/cloudformation/resource"
)

func securityGroup() *resource.Type {
	id := func(s *resource.Step) string { return s.Attributes.String("GroupId") }
	inline := func(d direction) operation {
		return operation{Coded: below(d.property(), d.members()), Do: func(ctx context.Context, s *resource.Step) error {
			_, err := d.hold(ctx, s, id(s), s.New.Maps(d.property()), true)
			return err
		}}
	}
	return &resource.Type{
		Name: "GroupName", MaxName: 255, SharedName: true, // in another VPC
		Create:  operation{Coded: "GroupDescription GroupName VpcId", Do: createGroup},
		Setters: []operation{inline(ingress), inline(egress)},
		Get: func(ctx context.Context, s *resource.Step) (values, error) {
			return describeGroup(ctx, s, id(s))
		},
		Delete: operation{Do: func(ctx context.Context, s *resource.Step) error {
			return s.Do(ctx, "ec2:DeleteSecurityGroup", values{"GroupId": id(s)})
		}},
		Tags:       taggingByAttribute("security-group", "GroupId"),
		Attributes: names{"Id": "ID", "GroupId": "", "VpcId": ""},
		Actual: func(ctx context.Context, s *resource.Step, item values) (err error) {
			item["GroupDescription"] = item["Description"]
			for _, d := range []direction{ingress, egress} {
				if s.New.Has(d.property()) && err == nil {
					item[d.property()], err = d.actual(ctx, s, id(s))
				}
			}
			return err
		},
		Check: func(p values) (problems []resource.Problem) {
			for _, d := range []direction{ingress, egress} {
				for i, rule := range p.Maps(d.property()) {
					if rule != nil {
						problems = append(problems, d.check(rule, d.property()+"."+strconv.Itoa(i)+".")...)
					}
				}
			}
			return problems
		},
	}
}

// createGroup gives a group in the default VPC its name as its physical ID, as AWS does.
func createGroup(ctx context.Context, s *resource.Step) error {
	in := tagged(s, "security-group", pick(s.New, "GroupName VpcId"))
	in["Description"] = s.New["GroupDescription"]
	out, err := s.Write(ctx, "ec2:CreateSecurityGroup", in)
	if err != nil {
		return err
	}
	s.ID, s.Attributes["GroupId"], s.Attributes["VpcId"] = out.String("GroupId"), out["GroupId"], in["VpcId"]
	if in.Has("VpcId") {
		return nil
	}
	s.ID = s.New.String("GroupName")
	item, err := describeGroup(ctx, s, out.String("GroupId"))
	s.Attributes["VpcId"] = item["VpcId"]
	return err
}

func isGroupID(group string) bool { return strings.HasPrefix(group, "sg-") }

// describeGroup returns a group by its ID, or by its name in the default VPC.
func describeGroup(ctx context.Context, s *resource.Step, group string) (values, error) {
	in := values{"GroupNames": group}
	if isGroupID(group) {
		in = values{"GroupIds": group}
	}
	out, err := s.Read(ctx, "ec2:DescribeSecurityGroups", in)
	return out.Map("SecurityGroups.0"), err
}

// groupID returns the ID of a group of a VPC, given its ID or name. It leaves an unknown name for EC2 to refuse.
func groupID(ctx context.Context, s *resource.Step, vpc, group string) (string, error) {
	if isGroupID(group) {
		return group, nil
	}
	out, err := s.Read(ctx, "ec2:DescribeSecurityGroups", filter("vpc-id", vpc, "group-name", escapeFilter(group)))
	return cmp.Or(out.String("SecurityGroups.0.GroupId"), group), err
}

func escapeFilter(value string) string { return strings.ReplaceAll(value, "*", `\*`) }

// groupIDs is groupID for a list. An empty one stands for the VPC's default group.
func groupIDs(ctx context.Context, s *resource.Step, vpc string, groups []string) (ids []any, _ error) {
	if len(groups) == 0 {
		groups = []string{"default"}
	}
	for _, group := range groups {
		id, err := groupID(ctx, s, vpc, group)
		if err != nil {
			return nil, err
		}
		ids = append(ids, id)
	}
	return ids, nil
}

// ruleType returns the type of a rule that is a resource of its own.
func (d direction) ruleType() *resource.Type {
	groups := "GroupId"
	if d == ingress {
		groups += " GroupName"
	}
	put := func(ctx context.Context, s *resource.Step) error {
		if !s.Attributes.Has("group") {
			group := cmp.Or(s.New.String("GroupId"), s.New.String("GroupName"))
			if !isGroupID(group) {
				item, err := describeGroup(ctx, s, group)
				if err != nil {
					return err
				}
				group = item.String("GroupId")
			}
			s.Attributes["group"] = group
		}
		id, err := d.hold(ctx, s, s.Attributes.String("group"), []values{s.New}, false)
		s.ID = cmp.Or(id, s.ID)
		return err
	}
	return &resource.Type{
		Create:  operation{Coded: groups + " " + d.members(), Do: put},
		Setters: []operation{{Coded: "Description", Do: put}},
		Get:     d.getRule,
		Delete: operation{Do: func(ctx context.Context, s *resource.Step) error {
			// Only a rollback restores the default rule. Otherwise, as on AWS, removing a rule never allows more.
			_, err := d.hold(ctx, s, s.Attributes.String("group"), nil, s.Rollback)
			return err
		}},
		Attributes: names{"Id": "ID"},
		Check: func(p values) []resource.Problem {
			if len(pick(p, groups)) == 0 {
				return require("GroupId")(nil)
			}
			return d.check(p, "")
		},
	}
}

func (d direction) getRule(ctx context.Context, s *resource.Step) (values, error) {
	have, want, err := d.load(ctx, s, s.Attributes.String("group"), []values{s.New})
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(have, want[0].same)
	if i < 0 {
		return nil, nil
	}
	return have[i].asDeclared(s, s.New), nil
}

// actual returns a group's rules for drift detection, without those that only other resources declare.
func (d direction) actual(ctx context.Context, s *resource.Step, group string) ([]any, error) {
	declared := s.New.Maps(d.property())
	have, want, err := d.load(ctx, s, group, declared)
	list := []any{}
	for _, r := range have {
		before := len(list)
		for i := range want {
			if r.same(want[i]) {
				list = append(list, r.asDeclared(s, declared[i]))
			}
		}
		if len(list) == before && len(r.holders) == 0 && !(len(declared) == 0 && d.isDefault(r)) {
			list = append(list, d.template(r))
		}
	}
	return list, err
}
