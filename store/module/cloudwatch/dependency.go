package cloudwatch

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"eucad/store"
)

// maxParents is AWS's limit on the composite alarms that use one alarm.
const maxParents = 150

// Sibling returns the ARN of the alarm in a's account that has a name.
func (a *Alarm) Sibling(name string) string { return strings.TrimSuffix(a.ARN, a.Name) + name }

// Resolve is Sibling for a name or an ARN. Another account's ARN counts as a name, so it reaches nothing there.
func (a *Alarm) Resolve(reference string) string {
	return a.Sibling(strings.TrimPrefix(reference, a.Sibling("")))
}

// Children returns the ARNs of the alarms in a composite alarm's rule.
func (a *Alarm) Children() (arns []string) {
	if c := a.Config.Composite; c != nil {
		for _, child := range c.Children {
			arns = append(arns, a.Resolve(child))
		}
	}
	return arns
}

// Dependencies returns the distinct ARNs of a composite alarm's children and suppressor.
func (a *Alarm) Dependencies() []string {
	arns := a.Children()
	if c := a.Config.Composite; c != nil && c.Suppressor != "" {
		arns = append(arns, a.Resolve(c.Suppressor))
	}
	slices.Sort(arns)
	return slices.Compact(arns)
}

// link updates the Parents of the alarms that a starts or stops depending on.
func (a *Alarm) link(ctx context.Context, tx store.Tx, before, after []string) error {
	if slices.Equal(before, after) {
		return nil
	}
	if err := a.refuseCycle(ctx, tx, after); err != nil {
		return err
	}
	for _, arn := range slices.Concat(before, after) {
		added := slices.Contains(after, arn)
		if added && slices.Contains(before, arn) {
			continue
		}
		child, ok, err := Alarms.Find(ctx, tx, arn)
		switch {
		case err != nil:
			return err
		case !ok && !added:
			continue
		case !ok:
			return Invalid("Could not save the composite alarm as alarms [%s] in the alarm rule do not exist", arn)
		case !added:
			child.Parents = slices.DeleteFunc(child.Parents, func(name string) bool { return name == a.Name })
		case len(child.Parents) >= maxParents:
			return Invalid("The alarm %s is already used by %d composite alarms.", child.Name, maxParents)
		default:
			child.Parents = append(child.Parents, a.Name)
		}
		if err := child.Save(ctx, tx); err != nil {
			return err
		}
	}
	return nil
}

// refuseCycle searches a's ancestors for its dependencies. AWS accepts a cycle, but then neither evaluates nor deletes
// its alarms.
func (a *Alarm) refuseCycle(ctx context.Context, tx store.Tx, dependencies []string) (err error) {
	seen := map[string]bool{}
	for level := map[string]*Alarm{a.ARN: a}; err == nil; {
		var parents []string
		for arn, ancestor := range level {
			if slices.Contains(dependencies, arn) {
				return Invalid("The alarm %s cannot depend on %s, because that would form a cycle.", a.Name, ancestor.Name)
			}
			for _, name := range ancestor.Parents {
				if !seen[name] {
					seen[name], parents = true, append(parents, a.Sibling(name))
				}
			}
		}
		if parents == nil {
			break
		}
		level, err = Alarms.Among(ctx, tx, parents)
	}
	return err
}

func checkDependencies(ctx context.Context, rx store.Rx) (problems []string, _ error) {
	all, err := Alarms.All(ctx, rx)
	parents := map[string][]string{}
	for _, a := range all {
		parents[a.ARN] = a.Parents
	}
	for _, a := range all {
		for _, arn := range a.Dependencies() {
			if !slices.Contains(parents[arn], a.Name) {
				problems = append(problems, fmt.Sprintf("%s depends on %s, which is missing or does not list it", a.ARN, arn))
			}
		}
	}
	return problems, err
}
