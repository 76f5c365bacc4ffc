package image

import (
	"strconv"
	"strings"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/api/service"
)

// Tenants cannot pull or upload images. They import a disk from a bucket, with EC2's own actions.

var taskList = ui.Link("Imports from buckets", "/images/import-tasks")

func importForm(r *page.Request) (*ui.Page, error) {
	return &ui.Page{Title: "Import image", Parent: parent,
		Intro: "Upload the disk to a bucket first. It can be raw, qcow2, VMDK, VHD, VHDX, VDI, an OVA or an ISO installer.",
		Actions: []ui.Action{r.Action("Open buckets", "/buckets", ""),
			r.Action("Earlier imports", taskList.URL, "ec2:DescribeImportImageTasks")},
		Form: &ui.Form{Submit: "Import", Permission: "ec2:ImportImage", Fields: []ui.Field{
			{Name: "Url", Label: "Disk", Required: true, Placeholder: "s3://bucket/disk.qcow2",
				Causes: []string{"bucket", "object"}},
			{Name: "Description", Label: "Description"},
			{Name: "Architecture", Label: "Architecture", Type: ui.Select, Value: "x86_64",
				Options: ui.Options("x86_64", "arm64")},
			{Name: "BootMode", Label: "Firmware", Type: ui.Select, Options: []ui.Option{{Label: "Default"},
				{Value: "legacy-bios", Label: "BIOS"}, {Value: "uefi", Label: "UEFI"}}},
			{Name: "Platform", Label: "Platform", Type: ui.Select, Options: []ui.Option{{Label: "Default"},
				{Value: "Linux", Label: "Linux"}, {Value: "Windows", Label: "Windows"}},
				Help: "By default, an OVA's descriptor decides the firmware and the platform, and other disks are Linux."},
		}}}, nil
}

func startImport(r *page.Request) (page.Outcome, error) {
	source, format := r.Value("Url"), ""
	if !strings.HasPrefix(source, "s3://") {
		return page.Outcome{}, page.Invalid("Url", "Write the disk's address as s3://BUCKET/KEY.")
	}
	for _, named := range []string{"ISO", "OVA"} { // the import finds a disk's format by itself
		if strings.HasSuffix(strings.ToUpper(source), "."+named) {
			format = named
		}
	}
	in := &wire.ImportImageInput{ClientToken: service.Optional(r.ClientToken()),
		DiskContainers: []wire.ImageDiskContainer{{Url: &source, Format: service.Optional(format)}}}
	err := r.Exec(r.Bind(in, "Description", "Architecture", "BootMode", "Platform"))
	return page.Done(taskList.URL, "Started the import."), err
}

func listTasks(r *page.Request) (*ui.Page, error) {
	out, err := r.Call[wire.DescribeImportImageTasksOutput](&wire.DescribeImportImageTasksInput{})
	if err != nil {
		return nil, err
	}
	start := r.Action("Import image", "/images/import", "ec2:ImportImage")
	t := ui.Table{Label: taskList.Text, Columns: []string{"Disk", "State", "Image", "Message", ""},
		Empty: ui.Empty{Text: "No recent imports.", Actions: []ui.Action{start}}}
	for _, task := range out.ImportImageTasks {
		from := task.SnapshotDetails[0].UserBucket
		state, buttons := ui.State(*task.Status), ui.Buttons()
		switch *task.Status {
		case "active":
			percent, _ := strconv.ParseFloat(query.Val(task.Progress), 64) // 0 if it has not begun
			state = ui.Progress(percent, 100, "Importing")
			buttons = ui.Buttons(r.Action("Cancel import", page.URL("/images/cancel-import", "id", *task.ImportTaskId),
				"ec2:CancelImportTask").Immediate())
		case "deleted": // EC2's word for both
			state = ui.Badge("Failed or cancelled", ui.Bad)
		}
		t.Add("", ui.Value{Text: "s3://" + *from.S3Bucket + "/" + *from.S3Key, Note: query.Val(task.Description)}, state,
			ui.Mono(query.Val(task.ImageId)), ui.Text(query.Val(task.StatusMessage)), buttons)
	}
	t = r.List(t)
	for _, row := range t.Rows {
		row.Cells[2] = lookup.Link(r, row.Cells[2].Text)
	}
	return &ui.Page{Title: taskList.Text, Parent: parent, Live: true, Actions: []ui.Action{start.As(ui.Primary)},
		Body: []ui.Component{t}}, nil
}

func cancelImport(r *page.Request) (page.Outcome, error) {
	return r.Each(taskList.URL, "Cancelled", func(id string) error {
		return r.Exec(&wire.CancelImportTaskInput{ImportTaskId: &id})
	})
}
