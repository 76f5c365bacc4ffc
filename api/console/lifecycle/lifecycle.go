// Package lifecycle has the console's pages for Data Lifecycle Manager's policies.
package lifecycle

import (
	"fmt"
	"strings"

	"eucad/api/console/cache"
	"eucad/api/console/iam/entity"
	"eucad/api/console/lookup"
	"eucad/api/console/owner"
	"eucad/api/console/page"
	"eucad/api/console/tagform"
	"eucad/api/console/ui"
	"eucad/api/dlm/wire"
	ec2 "eucad/api/ec2/wire"
	iam "eucad/api/iam/wire"
	"eucad/api/query"
	"eucad/api/service/tags"
	"eucad/store/cloud"
)

const root = "/lifecycle-policies"

var parent = ui.Link("Lifecycle policies", root)

// Register adds the pages.
func Register(o page.Router) {
	owned := owner.Of("AWS::DLM::LifecyclePolicy")
	o.Page(root, list)
	o.Page(root+"/detail", owned.Mark(detail))
	o.Form(root+"/create", createForm, create)
	o.Form(root+"/edit", owned.Mark(editForm), edit)
	o.Form(root+"/delete", owned.Mark(deleteForm), remove)
	tagEditor.Register(o)
}

var tagEditor = tagform.Editor{Path: root, Link: link, AddAction: "dlm:TagResource", RemoveAction: "dlm:UntagResource",
	AddInput: func(arn string, t tagform.Tag) any {
		return &wire.TagResourceInput{ResourceArn: &arn, Tags: map[string]string{t.Key: t.Value}}
	},
	RemoveInput: func(arn, key string) any { return &wire.UntagResourceInput{ResourceArn: &arn, TagKeys: []string{key}} },
	Read: func(r *page.Request, arn string) ([]tagform.Tag, error) {
		out, err := r.Call[wire.ListTagsForResourceOutput](&wire.ListTagsForResourceInput{ResourceArn: &arn})
		return sortedTags(out.Tags), err
	},
}

func sortedTags(byKey map[string]string) (all []tagform.Tag) {
	for _, t := range tags.FromMap(byKey) {
		all = append(all, tagform.Tag(t))
	}
	return all
}

// link takes a policy's ID or ARN.
func link(name string) ui.Value {
	id := name[strings.LastIndexByte(name, '/')+1:]
	return ui.Link(id, page.URL(root+"/detail", "id", id))
}

func kind(policyType *string) ui.Value {
	if *policyType == "IMAGE_MANAGEMENT" {
		return ui.Text("Images")
	}
	return ui.Text("Snapshots")
}

func list(r *page.Request) (*ui.Page, error) {
	create := r.Action("Create policy", root+"/create", "dlm:CreateLifecyclePolicy")
	t := ui.Table{Label: parent.Text, Columns: []string{"ID", "Description", "State", "Makes"},
		Empty: ui.Empty{Text: "No lifecycle policies yet. A policy takes snapshots on a schedule, and deletes old ones.",
			Actions: []ui.Action{create}}}
	read := func(rows *page.Rows) error {
		policies, err := page.Items(r, page.Collection[wire.LifecyclePolicySummary]{
			Name: "lifecycle policies", Table: "dlm_policy",
			Key: func(x *wire.LifecyclePolicySummary) (id, order string) { return *x.PolicyId, "" },
			List: func(ids []string) ([]wire.LifecyclePolicySummary, error) {
				out, err := r.Call[wire.GetLifecyclePoliciesOutput](&wire.GetLifecyclePoliciesInput{PolicyIds: ids})
				return out.Policies, err
			}})
		for _, p := range policies {
			rows.Add("", link(*p.PolicyId), ui.Text(*p.Description), ui.State(strings.ToLower(*p.State)), kind(p.PolicyType))
		}
		return err
	}
	t, _, err := r.Paged(t, page.Listing{Read: read, Filters: []string{"State"},
		Watch: cache.Tables("dlm_policy")})
	return &ui.Page{Title: parent.Text, Body: []ui.Component{t},
		Actions: []ui.Action{create.As(ui.Primary)}}, err
}

func describe(r *page.Request) (*wire.LifecyclePolicy, error) {
	out, err := r.Call[wire.GetLifecyclePolicyOutput](&wire.GetLifecyclePolicyInput{PolicyId: new(r.Value("id"))})
	return out.Policy, err
}

func detail(r *page.Request) (*ui.Page, error) {
	p, err := describe(r)
	if err != nil {
		return nil, err
	}
	var body []ui.Component
	if *p.State == "ERROR" {
		body = append(body, ui.Notice{Tone: ui.Bad, Text: *p.StatusMessage})
	}
	var d ui.Details
	d.Add("ARN", ui.Mono(*p.PolicyArn))
	d.Add("Makes", kind(p.PolicyDetails.PolicyType))
	name := entity.NameOf(*p.ExecutionRoleArn)
	role := entity.Role.Named(name).Link()
	if r.May("iam:GetRole") && cloud.FaultCode(r.Exec(&iam.GetRoleInput{RoleName: &name})) == cloud.NoSuchEntity {
		role = ui.Value{Text: name, Note: "It has been deleted, so the policy cannot run."}
	}
	d.Add("Role", role)
	for _, t := range p.PolicyDetails.TargetTags {
		d.Add("Target "+strings.ToLower(p.PolicyDetails.ResourceTypes[0])+"s", ui.Mono(*t.Key+"="+*t.Value))
	}
	own := sortedTags(p.Tags)
	return &ui.Page{Title: *p.Description, Parent: parent, Status: ui.State(strings.ToLower(*p.State)),
		Actions: []ui.Action{r.Action("Edit", page.URL(root+"/edit", "id", *p.PolicyId), "dlm:UpdateLifecyclePolicy"),
			r.Action("Delete", page.URL(root+"/delete", "id", *p.PolicyId), "dlm:DeleteLifecyclePolicy").As(ui.Danger)},
		Body: append(body, ui.Box("Details", d), ui.Box("Schedules", schedules(p.PolicyDetails.Schedules)),
			ui.Box("Snapshots", snapshots(r, *p.PolicyId)), tagEditor.Section(r, *p.PolicyArn, own, nil))}, nil
}

func schedules(all []wire.Schedule) ui.Table {
	t := ui.Table{Label: "Schedules", Columns: []string{"Name", "Runs (UTC)", "Keeps"}}
	for _, s := range all {
		runs, keeps := query.Val(s.CreateRule.CronExpression), fmt.Sprint("The last ", query.Val(s.RetainRule.Count))
		if runs == "" {
			runs = fmt.Sprintf("Every %d h from %s", *s.CreateRule.Interval, s.CreateRule.Times[0])
		}
		if n := query.Val(s.RetainRule.Interval); n > 0 {
			keeps = fmt.Sprint(n, " ", strings.ToLower(*s.RetainRule.IntervalUnit))
		}
		t.Add("", ui.Text(*s.Name), ui.Text(runs), ui.Text(keeps))
	}
	return t
}

func snapshots(r *page.Request, policy string) ui.Component {
	t := ui.Table{Label: "Snapshots", Columns: []string{"ID", "Volume", "State", "Started", "Frozen"},
		Empty: ui.Empty{Text: "No snapshots yet."}}
	read := func(rows *page.Rows) error {
		snapshots, err := lookup.Snapshots(r, ec2.DescribeSnapshotsInput{
			Filters: lookup.Only("snapshot-id", rows.IDs, "tag:aws:dlm:lifecycle-policy-id", policy)})
		volumes := lookup.SourceVolumes(r, snapshots)
		for _, s := range snapshots {
			volume := ui.Mono(*s.VolumeId)
			if volumes[*s.VolumeId] != nil {
				volume = ui.Resource(*s.VolumeId)
			}
			var frozen string
			for _, tag := range s.Tags {
				if *tag.Key == "aws:dlm:frozen" {
					frozen = *tag.Value
				}
			}
			rows.Add(*s.SnapshotId, ui.Resource(*s.SnapshotId), volume, ui.State(*s.State),
				ui.Time(*s.StartTime), ui.Text(frozen))
			rows.Uses(*s.VolumeId)
		}
		return err
	}
	t, _, err := r.Paged(t, page.Listing{Read: read, Filters: []string{"State"},
		Watch: cache.Watch{Rows: "snapshot", Uses: []string{"volume"}}})
	if err != nil {
		return ui.Failed(err)
	}
	return t
}
