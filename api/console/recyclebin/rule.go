package recyclebin

import (
	"cmp"
	"path"
	"strings"

	"eucad/api/console/cache"
	"eucad/api/console/owner"
	"eucad/api/console/page"
	"eucad/api/console/tagform"
	"eucad/api/console/ui"
	"eucad/api/query"
	"eucad/api/rbin/wire"
)

const rulesPath = root + "/rules"

var (
	rulesLink = ui.Link("Retention rules", rulesPath)
	ruleTypes = []ui.Option{{Value: "EBS_VOLUME", Label: "Volumes"}, {Value: "EBS_SNAPSHOT", Label: "Snapshots"},
		{Value: "EC2_IMAGE", Label: "Images"}}
)

func registerRules(o page.Router) {
	owned := owner.Converted("AWS::Rbin::Rule", func(r *page.Request, id string) string {
		return "arn:aws:rbin:" + r.Site.Region + ":" + r.Session.Viewer.Account + ":rule/" + id
	})
	o.Page(rulesPath, listRules)
	o.Page(rulesPath+"/detail", owned.Mark(ruleDetail))
	o.Form(rulesPath+"/create", createForm, create)
	o.Form(rulesPath+"/edit", owned.Mark(editForm), edit)
	o.Form(rulesPath+"/lock", lockForm, lock)
	o.Action(rulesPath+"/unlock", unlock)
	o.Form(rulesPath+"/delete", owned.Mark(deleteForm), remove)
	tagEditor.Register(o)
}

var tagEditor = tagform.Editor{Path: rulesPath, Link: RuleLink, AddAction: "rbin:TagResource",
	RemoveAction: "rbin:UntagResource",
	AddInput: func(arn string, t tagform.Tag) any {
		return &wire.TagResourceInput{ResourceArn: &arn, Tags: []wire.Tag{{Key: &t.Key, Value: &t.Value}}}
	},
	RemoveInput: func(arn, key string) any { return &wire.UntagResourceInput{ResourceArn: &arn, TagKeys: []string{key}} },
	Read:        ownTags,
}

func ownTags(r *page.Request, arn string) ([]tagform.Tag, error) {
	out, err := r.Call[wire.ListTagsForResourceOutput](&wire.ListTagsForResourceInput{ResourceArn: &arn})
	return tagform.From(out.Tags), err
}

// RuleLink links to a rule, by its ID or ARN.
func RuleLink(name string) ui.Value {
	return ui.Link(path.Base(name), page.URL(rulesPath+"/detail", "id", path.Base(name)))
}

func lockText(state *string) ui.Value {
	return ui.Text(strings.ReplaceAll(cmp.Or(query.Val(state), "unlocked"), "_", " "))
}

func readRules(r *page.Request, kind string) ([]wire.RuleSummary, error) {
	return r.All(&wire.ListRulesInput{ResourceType: &kind},
		func(out *wire.ListRulesOutput) []wire.RuleSummary { return out.Rules })
}

func listRules(r *page.Request) (*ui.Page, error) {
	create := r.Action("Create rule", rulesPath+"/create", "rbin:CreateRule")
	t := ui.Table{Label: rulesLink.Text, Columns: []string{"ID", "Description", "Keeps", "Days", "Lock"},
		Empty: ui.Empty{Text: "No retention rules yet. A rule keeps deleted volumes, snapshots or images for some days.",
			Actions: []ui.Action{create}}}
	read := func(rows *page.Rows) error {
		for _, kind := range ruleTypes {
			rules, err := page.Items(r, page.Collection[wire.RuleSummary]{Name: "rules for " + kind.Value, Table: "rbin_rule",
				Key:  func(x *wire.RuleSummary) (id, order string) { return *x.Identifier, "" },
				List: func([]string) ([]wire.RuleSummary, error) { return readRules(r, kind.Value) }})
			if err != nil {
				return err
			}
			for _, rule := range rules {
				rows.Add("", RuleLink(*rule.Identifier), ui.Text(*rule.Description), ui.Text(kind.Label),
					ui.Number(*rule.RetentionPeriod.RetentionPeriodValue), lockText(rule.LockState))
			}
		}
		return nil
	}
	t, _, err := r.Paged(t, page.Listing{Read: read, Filters: []string{"Keeps"}, Watch: cache.Tables("rbin_rule")})
	return &ui.Page{Title: rulesLink.Text, Tabs: tabs, Body: []ui.Component{t},
		Actions: []ui.Action{create.As(ui.Primary)}}, err
}

func describe(r *page.Request) (*wire.GetRuleOutput, error) {
	return r.Call[wire.GetRuleOutput](&wire.GetRuleInput{Identifier: new(r.Value("id"))})
}

func ruleDetail(r *page.Request) (*ui.Page, error) {
	rule, err := describe(r)
	if err != nil {
		return nil, err
	}
	var d ui.Details
	d.Add("ARN", ui.Mono(*rule.RuleArn))
	d.Add("Resource type", ui.Mono(*rule.ResourceType))
	d.Add("Days to keep", ui.Number(*rule.RetentionPeriod.RetentionPeriodValue))
	for _, t := range tagLines(rule.ResourceTags) {
		d.Add("Only with the tag", ui.Mono(t))
	}
	for _, t := range tagLines(rule.ExcludeResourceTags) {
		d.Add("Except with the tag", ui.Mono(t))
	}
	d.Add("Lock", lockText(rule.LockState))
	button := func(label, action string) ui.Action {
		return r.Action(label, page.URL(rulesPath+"/"+strings.ToLower(label), "id", *rule.Identifier), "rbin:"+action)
	}
	p := &ui.Page{Title: cmp.Or(*rule.Description, *rule.Identifier), Parent: rulesLink}
	switch query.Val(rule.LockState) {
	case "locked":
		p.Actions = []ui.Action{button("Unlock", "UnlockRule").Immediate()}
	case "pending_unlock":
		d.Add("Locked until", ui.Time(*rule.LockEndTime))
		p.Actions = []ui.Action{button("Lock", "LockRule")}
	default:
		p.Actions = []ui.Action{button("Edit", "UpdateRule"), button("Lock", "LockRule"),
			button("Delete", "DeleteRule").As(ui.Danger)}
	}
	tags, err := ownTags(r, *rule.RuleArn)
	p.Body = []ui.Component{ui.Box("Details", d), tagEditor.Section(r, *rule.RuleArn, tags, err)}
	return p, nil
}
