package recyclebin

import (
	"slices"
	"strconv"
	"strings"

	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/query"
	"eucad/api/rbin/wire"
)

func tagLines(all []wire.ResourceTag) (lines []string) {
	for _, t := range all {
		lines = append(lines, *t.ResourceTagKey+"="+query.Val(t.ResourceTagValue))
	}
	return lines
}

// readTags keeps the old tags whose lines are unchanged, because a key may contain "=" too.
func readTags(text string, old []wire.ResourceTag) []wire.ResourceTag {
	all, known := []wire.ResourceTag{}, tagLines(old)
	for line := range strings.SplitSeq(text, "\n") {
		if at := slices.Index(known, line); at >= 0 {
			all = append(all, old[at])
		} else if key, value, _ := strings.Cut(line, "="); strings.TrimSpace(line) != "" {
			all = append(all, wire.ResourceTag{ResourceTagKey: new(strings.TrimSpace(key)),
				ResourceTagValue: new(strings.TrimSpace(value))})
		}
	}
	return all
}

func period(r *page.Request) *wire.RetentionPeriod {
	return &wire.RetentionPeriod{RetentionPeriodUnit: new("DAYS"), RetentionPeriodValue: r.Int("RetentionPeriod")}
}

func ruleFields(rule *wire.GetRuleOutput, days int64) []ui.Field {
	return []ui.Field{
		{Name: "Description", Label: "Description", Value: query.Val(rule.Description)},
		{Name: "RetentionPeriod", Label: "Days to keep", Value: strconv.FormatInt(days, 10), Required: true,
			Causes: []string{"RetentionPeriod"},
			Help:   "At most 7 for volumes, and otherwise 365. What a rule keeps counts towards your quotas and usage."},
		{Name: "ResourceTags", Label: "Only with these tags", Type: ui.TextArea,
			Value: strings.Join(tagLines(rule.ResourceTags), "\n"),
			Help:  "One KEY=VALUE on each line. Leave it empty to keep all resources of the type."},
		{Name: "ExcludeResourceTags", Label: "Or all except with these tags", Type: ui.TextArea,
			Value: strings.Join(tagLines(rule.ExcludeResourceTags), "\n")},
	}
}

func createForm(*page.Request) (*ui.Page, error) {
	kind := ui.Field{Name: "ResourceType", Label: "Keep deleted", Type: ui.Radios, Value: "EBS_VOLUME",
		Options: ruleTypes}
	return &ui.Page{Title: "Create retention rule", Parent: rulesLink, Form: &ui.Form{Submit: "Create",
		Permission: "rbin:CreateRule", Fields: append([]ui.Field{kind}, ruleFields(&wire.GetRuleOutput{}, 7)...)}}, nil
}

func create(r *page.Request) (page.Outcome, error) {
	out, err := r.Call[wire.CreateRuleOutput](&wire.CreateRuleInput{ResourceType: new(r.Value("ResourceType")),
		Description: new(r.Value("Description")), RetentionPeriod: period(r),
		ResourceTags:        readTags(r.Text("ResourceTags"), nil),
		ExcludeResourceTags: readTags(r.Text("ExcludeResourceTags"), nil)})
	return page.Done(RuleLink(query.Val(out.Identifier)).URL, "Created the rule."), err
}

func editForm(r *page.Request) (*ui.Page, error) {
	rule, err := describe(r)
	if err != nil {
		return nil, err
	}
	return &ui.Page{Title: "Edit retention rule", Parent: RuleLink(*rule.Identifier), Form: &ui.Form{Submit: "Save",
		Permission: "rbin:UpdateRule", Fields: ruleFields(rule, *rule.RetentionPeriod.RetentionPeriodValue)}}, nil
}

func edit(r *page.Request) (page.Outcome, error) {
	old, err := describe(r)
	if err == nil {
		err = r.Exec(&wire.UpdateRuleInput{Identifier: old.Identifier, RetentionPeriod: period(r),
			Description: new(r.Value("Description")), ResourceTags: readTags(r.Text("ResourceTags"), old.ResourceTags),
			ExcludeResourceTags: readTags(r.Text("ExcludeResourceTags"), old.ExcludeResourceTags)})
	}
	return page.Done(RuleLink(r.Value("id")).URL, "Saved the rule."), err
}

func lockForm(r *page.Request) (*ui.Page, error) {
	_, err := describe(r)
	return &ui.Page{Title: "Lock the rule?", Parent: RuleLink(r.Value("id")),
		Intro: "Nobody can change or delete it until it has been unlocked for this many days.",
		Form: &ui.Form{Submit: "Lock", Permission: "rbin:LockRule", Fields: []ui.Field{
			{Name: "UnlockDelay", Label: "Unlock delay in days", Value: "7", Required: true, Help: "From 7 to 30."}}}}, err
}

func lock(r *page.Request) (page.Outcome, error) {
	id, delay := r.Value("id"), wire.UnlockDelay{UnlockDelayUnit: new("DAYS"), UnlockDelayValue: r.Int("UnlockDelay")}
	return page.Done(RuleLink(id).URL, "Locked the rule."),
		r.Exec(&wire.LockRuleInput{Identifier: &id, LockConfiguration: &wire.LockConfiguration{UnlockDelay: &delay}})
}

func unlock(r *page.Request) (page.Outcome, error) {
	id := r.Value("id")
	return page.Done(RuleLink(id).URL, "The unlock delay has begun."),
		r.Exec(&wire.UnlockRuleInput{Identifier: &id})
}

func deleteForm(r *page.Request) (*ui.Page, error) {
	_, err := describe(r)
	return ui.Confirmation{Verb: "Delete", What: "the rule", Parent: RuleLink(r.Value("id")),
		Permission: "rbin:DeleteRule", Effect: "What is in the Recycle Bin stays there until its time is up."}.Page(), err
}

func remove(r *page.Request) (page.Outcome, error) {
	return r.Each(rulesPath, "Deleted", func(id string) error {
		return r.Exec(&wire.DeleteRuleInput{Identifier: &id})
	})
}
