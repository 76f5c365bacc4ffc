package policy

import (
	"eucad/api/console/iam/entity"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/iam/policydoc"
	"eucad/api/iam/wire"
	"eucad/api/query"
)

// IAM's fixed limits of a managed policy.
const (
	maxVersions = 5
	maxSize     = 6144
)

// checkDocument applies the rules of CreatePolicyVersion. No action does that without storing the document.
func checkDocument(document string) error {
	if size := policydoc.Size(document); size > maxSize {
		return page.Invalid("PolicyDocument", "The policy has %d characters, and may have at most %d.", size, maxSize)
	}
	if _, err := policydoc.Identity(document); err != nil {
		return page.Invalid("PolicyDocument", "%v", err)
	}
	return nil
}

// versions returns a policy's versions, the newest first.
func versions(r *page.Request, arn string) ([]wire.PolicyVersion, error) {
	return r.All(&wire.ListPolicyVersionsInput{PolicyArn: &arn},
		func(out *wire.ListPolicyVersionsOutput) []wire.PolicyVersion { return out.Versions })
}

// unused returns the IDs of all versions but the default one.
func unused(all []wire.PolicyVersion) (ids []string) {
	for _, v := range all {
		if !query.Val(v.IsDefaultVersion) {
			ids = append(ids, query.Val(v.VersionId))
		}
	}
	return ids
}

func versionSection(r *page.Request, arn string) ui.Section {
	all, err := versions(r, arn)
	t := ui.Table{Label: "Versions", Columns: []string{"Version", "State", "Created", ""}}
	for _, v := range all {
		id := query.Val(v.VersionId)
		url := func(path string) string { return page.URL(path, "arn", arn, "version", id) }
		state, buttons := ui.Badge("In use", ui.Good), ui.Value{}
		if !query.Val(v.IsDefaultVersion) {
			state, buttons = ui.Value{}, ui.Buttons(
				r.Action("Use this version", url("/policies/versions/use"), "iam:SetDefaultPolicyVersion").Immediate(),
				r.Action("Delete version", url("/policies/versions/delete"), "iam:DeletePolicyVersion"))
		}
		t.Add("", ui.Link(id, url("/policies/view")), state, ui.Time(query.Val(v.CreateDate)), buttons)
	}
	return entity.Section("Versions", t, err)
}

func useVersion(r *page.Request) (page.Outcome, error) {
	arn, id := r.Value("arn"), r.Value("version")
	return page.Done(entity.PolicyLink(arn).URL, "The version %s is now in use.", id),
		r.Exec(&wire.SetDefaultPolicyVersionInput{PolicyArn: &arn, VersionId: &id})
}

func deleteVersionForm(r *page.Request) (*ui.Page, error) {
	return ui.Confirmation{Verb: "Delete", What: "the version " + r.Value("version"),
		Parent: entity.PolicyLink(r.Value("arn")), Effect: "Its document will be lost. No permissions change.",
		Permission: "iam:DeletePolicyVersion"}.Page(), nil
}

func deleteVersion(r *page.Request) (page.Outcome, error) {
	arn, id := r.Value("arn"), r.Value("version")
	return page.Done(entity.PolicyLink(arn).URL, "Deleted the version %s.", id),
		r.Exec(&wire.DeletePolicyVersionInput{PolicyArn: &arn, VersionId: &id})
}
