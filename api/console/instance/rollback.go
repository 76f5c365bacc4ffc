package instance

import (
	"slices"
	"strings"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/tag"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/service"
	"eucad/store/cloud"
)

const (
	replaceRoot = "ec2:CreateReplaceRootVolumeTask"
	launchState = "launch" // in place of a snapshot's ID
)

// rootReplacements returns an instance's replacements of its root volume, oldest first.
func rootReplacements(r *page.Request, id string) ([]wire.ReplaceRootVolumeTask, error) {
	out, err := r.Call[wire.DescribeReplaceRootVolumeTasksOutput](
		&wire.DescribeReplaceRootVolumeTasksInput{Filters: lookup.Filters("instance-id", id)})
	tasks := out.ReplaceRootVolumeTasks
	ui.SortFunc(tasks, func(a, b wire.ReplaceRootVolumeTask) int { return strings.Compare(*a.StartTime, *b.StartTime) })
	return tasks, err
}

// lastRollback shows the state of the latest replacement. It is nil if the user sees none.
func lastRollback(r *page.Request, id string) ui.Component {
	tasks, err := rootReplacements(r, id)
	if err != nil || len(tasks) == 0 {
		return nil
	}
	return ui.Details{{Label: "Last root volume rollback", Value: ui.State(*tasks[len(tasks)-1].TaskState)}}
}

// rollbackField offers the snapshots of an instance's root volumes, newest first, and the state at launch.
func rollbackField(r *page.Request, roots []string) (ui.Field, error) {
	snapshots, err := lookup.Among(roots, func(ids []string) ([]wire.Snapshot, error) {
		return lookup.Snapshots(r, wire.DescribeSnapshotsInput{Filters: lookup.Only("volume-id", ids),
			OwnerIds: []string{"self"}})
	})
	ui.SortFunc(snapshots, func(a, b wire.Snapshot) int { return b.StartTime.Compare(*a.StartTime) })
	f := ui.Field{Name: "SnapshotId", Label: "Roll back to", Type: ui.Select, Required: true, Value: r.Value("snapshot"),
		Options: []ui.Option{{Label: "Choose…"}}}
	for _, s := range snapshots {
		if slices.Contains(roots, *s.VolumeId) && *s.State == "completed" {
			f.Options = append(f.Options,
				ui.Option{Value: *s.SnapshotId, Label: tag.Label(*s.SnapshotId, s.Tags) + ", " + ui.Time(*s.StartTime).Text})
		}
	}
	f.Options = append(f.Options, ui.Option{Value: launchState, Label: "Its state at launch"})
	return f, err
}

func (s Sources) rollbackForm(r *page.Request) (*ui.Page, error) {
	i, err := fromPath(r)
	if err != nil {
		return nil, err
	}
	c := ui.Confirmation{Verb: "Roll back", What: "the root volume", Parent: linkTo(i), Permission: replaceRoot}
	if state := stateOf(i); state != cloud.Running {
		c.Effect = "The instance is " + string(state) + ". Its root volume can be rolled back only while it is running."
		c.Refused = true
		return c.Page(), nil
	}
	former, err := s.FormerRoots(r.Context(), *i.InstanceId)
	if err != nil {
		return nil, err
	}
	f, err := rollbackField(r, append(former, lookup.RootVolume(i)))
	c.Effect = "The instance reboots with a new root volume. It keeps its addresses and its other volumes."
	c.Fields = []ui.Field{f,
		{Name: "DeleteReplacedRootVolume", Label: "Delete the current root volume", Type: ui.Checkbox,
			Help: "Otherwise " + lookup.RootVolume(i) + " is detached and keeps its data."}}
	return c.Page(), err
}

func rollback(r *page.Request) (page.Outcome, error) {
	id, snapshot := r.PathValue("id"), r.Value("SnapshotId")
	switch snapshot {
	case "":
		return page.Outcome{}, page.Invalid("SnapshotId", "Choose what to roll back to.")
	case launchState:
		snapshot = ""
	}
	err := r.Exec(r.Bind(&wire.CreateReplaceRootVolumeTaskInput{InstanceId: &id, SnapshotId: service.Optional(snapshot),
		ClientToken: service.Optional(r.ClientToken())}, "DeleteReplacedRootVolume"))
	return page.Done(ui.Resource(id).URL, "Rolling back the root volume."), err
}
