// Package image has the console's pages for machine images (AMIs).
package image

import (
	"cmp"
	"time"

	"eucad/api/console/cache"
	"eucad/api/console/history"
	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/sharing"
	"eucad/api/console/tag"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
)

// Register adds the pages. Pulls and uploads use the admin API, which has no quotas, so they are for operators.
func Register(o, operator page.Router, im *Imports) {
	operator.Form("/images/pull", im.pullForm, im.pull)
	operator.Form("/images/upload", uploadForm, uploadWithoutScript)
	operator.Handle("PUT /images/upload", im.upload)
	operator.Action("/images/cancel", im.cancel)
	operator.Action("/images/dismiss", im.dismiss)
	o.Page("/images", im.list)
	o.Page("/images/{id}", history.Linked(detail))
	o.Form("/images/create", createForm, create)
	o.Form("/images/import", importForm, startImport)
	o.Page(taskList.URL, listTasks)
	o.Action("/images/cancel-import", cancelImport)
	o.Form("/images/{id}/edit", editForm, edit)
	o.Form("/images/{id}/deregister", deregisterForm, deregister)
	shares.Register(o)
}

var parent = ui.Link("Images", "/images")

var shares = sharing.Kind{Path: parent.URL, Action: "ec2:ModifyImageAttribute", Accounts: sharedWith,
	Input:  sharingInput,
	Effect: "Others can then launch instances from the image, and read all its data."}

func sharingInput(id string, c sharing.Change) any {
	return &wire.ModifyImageAttributeInput{ImageId: &id, Attribute: new("launchPermission"), OperationType: &c.Operation,
		UserIds: c.Accounts, UserGroups: c.Groups}
}

func sharedWith(r *page.Request, id string) (accounts []string, err error) {
	out, err := r.Call[wire.DescribeImageAttributeOutput](
		&wire.DescribeImageAttributeInput{ImageId: &id, Attribute: new("launchPermission")})
	if err != nil {
		return nil, err
	}
	for _, p := range out.LaunchPermissions {
		accounts = append(accounts, cmp.Or(query.Val(p.UserId), sharing.Everyone))
	}
	return accounts, nil
}

func get(r *page.Request) (*wire.Image, error) {
	images, err := lookup.Images(r, wire.DescribeImagesInput{ImageIds: []string{r.PathValue("id")}})
	if err != nil || len(images) == 0 {
		return nil, cmp.Or(err, page.ErrNotFound)
	}
	return &images[0], nil
}

func owned(r *page.Request, m *wire.Image) bool { return *m.OwnerId == r.Session.Viewer.Account }

func source(r *page.Request, m *wire.Image) string {
	switch {
	case owned(r, m):
		return "Own"
	case *m.Public:
		return "Public"
	}
	return "Shared"
}

func date(s *string) ui.Value {
	t, _ := time.Parse(time.RFC3339, query.Val(s)) // a missing date shows as a dash
	return ui.Time(t)
}

// launch returns no button for a kernel, a ramdisk or an image that is not available.
func launch(r *page.Request, m *wire.Image, style ui.Style) []ui.Action {
	if *m.State != "available" || *m.ImageType != "machine" {
		return nil
	}
	url := page.URL("/instances/launch", "image", *m.ImageId)
	return []ui.Action{r.Action("Launch", url, "ec2:RunInstances").As(style)}
}

func (im *Imports) list(r *page.Request) (*ui.Page, error) {
	t := ui.Table{Label: "Images", Columns: []string{"Image", "State", "Source", "Architecture", "Created", ""},
		Empty: lookup.NoImages(r)}
	read := func(rows *page.Rows) error {
		images, err := lookup.Images(r, wire.DescribeImagesInput{Filters: lookup.Only("image-id", rows.IDs),
			IncludeDisabled: new(true)})
		for _, m := range images {
			rows.Add(*m.ImageId, ui.Named(*m.ImageId, *m.Name), ui.State(*m.State), ui.Text(source(r, &m)),
				ui.Text(*m.Architecture), date(m.CreationDate), ui.Buttons(launch(r, &m, "")...))
		}
		return err
	}
	t, _, err := r.Paged(t, page.Listing{Read: read, Filters: []string{"Source", "State"},
		Watch: cache.Watch{Rows: "image", Shared: true}})
	if err != nil {
		return nil, err
	}
	p := &ui.Page{Title: "Images", Live: true}
	if r.Session.Viewer.Operator {
		p.Actions = lookup.NoImages(r).Actions
	}
	p.Actions = append(p.Actions, r.Action("Create image", "/images/create", "ec2:CreateImage"),
		r.Action("Import image", "/images/import", "ec2:ImportImage"))
	p.Actions[0].Style = ui.Primary
	if r.Session.Viewer.Operator {
		p.Body = append(p.Body, im.section())
	}
	p.Body = append(p.Body, t)
	return p, nil
}

func detail(r *page.Request) (*ui.Page, error) {
	m, err := get(r)
	if err != nil {
		return nil, err
	}
	id := *m.ImageId
	var d ui.Details
	d.Add("ID", ui.Mono(id))
	d.Add("Description", ui.Text(query.Val(m.Description)))
	d.Add("Owner", ui.Value{Text: *m.OwnerId, Mono: true, Note: query.Val(m.ImageOwnerAlias)})
	d.Add("Public", ui.YesNo(*m.Public))
	d.Add("Platform", ui.Text(query.Val(m.PlatformDetails)))
	d.Add("Architecture", ui.Text(*m.Architecture))
	d.Add("Boot mode", ui.Text(query.Val(m.BootMode)))
	d.Add("TPM", ui.Text(query.Val(m.TpmSupport)))
	d.Add("Root device", ui.Value{Text: query.Val(m.RootDeviceName), Mono: true, Note: *m.RootDeviceType})
	if m.SourceInstanceId != nil {
		d.Add("Source instance", lookup.Link(r, *m.SourceInstanceId))
	}
	d.Add("Created", date(m.CreationDate))
	if m.DeprecationTime != nil {
		d.Add("Deprecated from", date(m.DeprecationTime))
	}
	p := &ui.Page{Title: cmp.Or(*m.Name, id), Parent: parent, Status: ui.State(*m.State), Live: true,
		Actions: launch(r, m, ui.Primary)}
	if m.StateReason != nil {
		p.Body = append(p.Body, ui.Notice{Tone: ui.Bad, Text: query.Val(m.StateReason.Message)})
	}
	p.Body = append(p.Body, ui.Box("Details", d), disks(r, m))
	if owned(r, m) {
		p.Body = append(p.Body, shares.Section(r, id))
		p.Actions = append(p.Actions, r.Action("Edit", parent.URL+"/"+id+"/edit", "ec2:ModifyImageAttribute"),
			r.Action("Deregister", parent.URL+"/"+id+"/deregister", "ec2:DeregisterImage").As(ui.Danger))
	}
	p.Body = append(p.Body, tag.Section(r, id, m.Tags))
	return p, nil
}

func disks(r *page.Request, m *wire.Image) ui.Section {
	t := ui.Table{Label: "Volumes", Columns: []string{"Device", "Size", "Type", "Snapshot", "Deleted with the instance"},
		Empty: ui.Empty{Text: "Instances of this image get no EBS volumes from it."}}
	for _, b := range m.BlockDeviceMappings {
		if e := b.Ebs; e != nil {
			t.Add("", ui.Mono(*b.DeviceName), ui.Bytes(*e.VolumeSize<<30), ui.Text(query.Val(e.VolumeType)),
				lookup.Link(r, query.Val(e.SnapshotId)), ui.YesNo(*e.DeleteOnTermination))
		}
	}
	return ui.Box("Volumes", t)
}
