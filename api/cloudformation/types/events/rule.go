package events

import (
	"context"
	"fmt"
	"strings"

	"eucad/api/cloudformation/resource"
	"eucad/store/base/arn"
)

func ruleType() *resource.Type {
	const settings = "Description EventBusName EventPattern RoleArn ScheduleExpression State"
	t := &resource.Type{
		Name: "Name", SharedName: true, Overwrites: true,
		ReplaceIf: func(_ string, old, next resource.Values) bool { return busOf(old) != busOf(next) },
		Setters: []resource.Operation{
			{Action: "events:PutRule", Keys: "Name", Properties: settings},
			{Coded: "Targets", Like: map[string]string{"Targets": "events:PutTargets.Targets"}, Do: targets().Sync},
		},
		Delete: resource.Operation{Do: deleteRule},
		Get: func(ctx context.Context, s *resource.Step) (resource.Values, error) {
			return s.Read(ctx, "events:DescribeRule", onBus(s, resource.Values{"Name": s.New["Name"]}))
		},
		Attributes: map[string]string{"Arn": "Arn"},
		Actual: func(ctx context.Context, s *resource.Step, item resource.Values) error {
			out, err := s.Read(ctx, "events:ListTargetsByRule", ofRule(s, resource.Values{}))
			item["Targets"] = out["Targets"]
			item.Unset("Description EventPattern RoleArn ScheduleExpression")
			delete(item, "EventBusName") // it may be declared as an ARN
			return err
		},
		Tags:  tagging(func(s *resource.Step) string { return s.ARN("events", "rule/"+strings.Replace(s.ID, "|", "/", 1)) }),
		Check: checkRule,
	}
	t.Create = resource.Operation{Coded: "Name " + settings, Do: func(ctx context.Context, s *resource.Step) error {
		in := resource.Values{"Name": s.New["Name"], "Tags": s.Tags(t.Tags)}
		for name := range strings.FieldsSeq(settings) {
			in[name] = s.New[name]
		}
		err := s.Do(ctx, "events:PutRule", in)
		if err == nil {
			s.ID = strings.TrimPrefix(busOf(s.New)+"|"+s.New.String("Name"), defaultBus+"|")
		}
		return err
	}}
	for kind := range strings.FieldsSeq("AppSync Batch Ecs Http Kinesis RedshiftData RunCommand SageMakerPipeline") {
		t.Refused += " Targets." + kind + "Parameters"
	}
	return t
}

func ofRule(s *resource.Step, in resource.Values) resource.Values {
	in["Rule"] = s.New["Name"]
	return onBus(s, in)
}

func targets() *resource.Parts {
	return &resource.Parts{Name: "target",
		Wanted: func(s *resource.Step) resource.Values {
			wanted := resource.Values{}
			for _, target := range s.New.Maps("Targets") {
				wanted[target.String("Id")] = target
			}
			return wanted
		},
		Put: func(ctx context.Context, s *resource.Step, _ string, target any) error {
			return s.Do(ctx, "events:PutTargets", ofRule(s, resource.Values{"Targets": target}))
		},
		Remove: func(ctx context.Context, s *resource.Step, id string) error {
			return s.Do(ctx, "events:RemoveTargets", ofRule(s, resource.Values{"Ids": id}))
		},
	}
}

// deleteRule first removes all targets, as AWS does: they cannot exist without the rule.
func deleteRule(ctx context.Context, s *resource.Step) error {
	out, err := s.Read(ctx, "events:ListTargetsByRule", ofRule(s, resource.Values{}))
	var ids []string
	for _, target := range out.Maps("Targets") {
		ids = append(ids, target.String("Id"))
	}
	if ids != nil {
		err = s.Do(ctx, "events:RemoveTargets", ofRule(s, resource.Values{"Ids": ids}))
	}
	if err != nil {
		return err
	}
	return s.Do(ctx, "events:DeleteRule", onBus(s, resource.Values{"Name": s.New["Name"]}))
}

func checkRule(p resource.Values) []resource.Problem {
	found := p.Unless("Targets.Arn", isServedTarget)
	seen := map[string]bool{}
	for i, target := range p.Maps("Targets") {
		id := target.Known("Id")
		if seen[id] && id != "" {
			found = append(found, resource.Problem{Path: fmt.Sprintf("Targets.%d.Id", i), Message: "is that of another target"})
		}
		seen[id] = true
	}
	return found
}

func isServedTarget(text string) bool {
	a, ok := arn.Split(text)
	if !ok {
		return false
	}
	prefix, served := map[string]string{"sqs": "", "sns": "", "logs": "log-group:", "events": "event-bus/",
		"lambda": "function:"}[a.Service]
	return served && strings.HasPrefix(a.Resource, prefix) && !(a.Service == "sns" && a.FIFO())
}
