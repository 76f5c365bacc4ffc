package launchtemplate

import (
	"slices"

	"eucad/api/console/lookup"
	"eucad/api/console/owner"
	"eucad/api/console/page"
	"eucad/api/console/scaling"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/store/cloud"
)

// affected lists the groups that name one of these versions, or any version if none is given. It is nil if there are
// no such groups.
func affected(r *page.Request, title string, versions ...string) ui.Component {
	users, err := scaling.UsersOf(r, r.PathValue("id"))
	if err != nil {
		n := ui.Failed(err)
		n.Title = "Auto Scaling groups may use this template"
		return n
	}
	n := ui.Notice{Tone: ui.Warning, Title: title}
	for _, u := range users {
		if versions == nil || slices.Contains(versions, u.Version) {
			n.Items = append(n.Items, scaling.Link(u.Group))
		}
	}
	if n.Items == nil {
		return nil
	}
	return n
}

const cannotLaunch = "These Auto Scaling groups use it, and could not launch or replace instances any more:"

func defaultForm(r *page.Request) (*ui.Page, error) {
	t, v, err := fromURL(r)
	if err != nil {
		return nil, err
	}
	p := &ui.Page{Title: "Make version " + number(v.VersionNumber) + " the default?", Parent: linkTo(t),
		Intro: "Launches that name no version use the default. Running instances do not change.",
		Body:  []ui.Component{affected(r, "These Auto Scaling groups will use it for new instances:", "$Default")},
		Form:  &ui.Form{Submit: "Make default", Permission: "ec2:ModifyLaunchTemplate"}}
	lookup.MarkOwner(p, t.Tags)
	return p, nil
}

func makeDefault(r *page.Request, version string) error {
	return r.Exec(&wire.ModifyLaunchTemplateInput{LaunchTemplateId: new(r.PathValue("id")), DefaultVersion: &version})
}

func setDefault(r *page.Request) (page.Outcome, error) {
	version := r.Value("version")
	return page.Done(lookup.VersionLink(r.PathValue("id"), version).URL, "Version %s is the default now.", version),
		makeDefault(r, version)
}

func deleteVersionForm(r *page.Request) (*ui.Page, error) {
	t, v, err := fromURL(r)
	if err != nil {
		return nil, err
	}
	version := number(v.VersionNumber)
	p := ui.Confirmation{Verb: "Delete", What: "version " + version, Parent: linkTo(t),
		Permission: "ec2:DeleteLaunchTemplateVersions", Effect: "Instances that were launched from it keep running.",
		Body: []ui.Component{affected(r, cannotLaunch, version)}}.Page()
	if *v.VersionNumber == *t.LatestVersionNumber {
		p.Body = append(p.Body, affected(r, "These Auto Scaling groups will use an earlier version instead:", "$Latest"))
	}
	lookup.MarkOwner(p, t.Tags)
	return p, nil
}

func deleteVersion(r *page.Request) (page.Outcome, error) {
	id, version := r.PathValue("id"), r.Value("version")
	return page.Done(ui.Resource(id).URL, "Deleted version %s.", version), removeVersion(r, id, version)
}

func removeVersion(r *page.Request, id, version string) error {
	out, err := r.Call[wire.DeleteLaunchTemplateVersionsOutput](
		&wire.DeleteLaunchTemplateVersionsInput{LaunchTemplateId: &id, Versions: []string{version}})
	if err == nil && len(out.UnsuccessfullyDeletedLaunchTemplateVersions) > 0 {
		err = cloud.Faultf("InvalidParameterValue", "%s",
			*out.UnsuccessfullyDeletedLaunchTemplateVersions[0].ResponseError.Message)
	}
	return err
}

func deleteForm(r *page.Request) (*ui.Page, error) {
	t, _, err := fromURL(r)
	if t == nil {
		return nil, err
	}
	p := ui.Confirmation{Verb: "Delete", What: "the launch template " + *t.LaunchTemplateName, Parent: linkTo(t),
		Permission: "ec2:DeleteLaunchTemplate", Body: []ui.Component{affected(r, cannotLaunch)},
		Effect: "All its versions are deleted. Instances that were launched from it keep running."}.Page()
	owner.Add(p, owner.FromTags(t.Tags))
	return p, nil
}

func remove(r *page.Request) (page.Outcome, error) {
	id := r.PathValue("id")
	return page.Done(parent.URL, "Deleted the launch template %s.", id),
		r.Exec(&wire.DeleteLaunchTemplateInput{LaunchTemplateId: &id})
}
