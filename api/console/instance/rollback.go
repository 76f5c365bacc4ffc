package instance

import (
	"slices"
	"strings"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/tag"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store/cloud"
)

const (
	replaceRoot = "ec2:CreateReplaceRootVolumeTask"
	launchState = "launch" // in place of a snapshot's ID
)

// rootReplacements returns an instance's replacements of its root volume, oldest first.
func rootReplacements(r *page.Request, id string) ([]wire.ReplaceRootVolumeTask, error) {
	out, err := page.Call[wire.DescribeReplaceRootVolumeTasksOutput](r, "ec2:DescribeReplaceRootVolumeTasks",
		lookup.FiltersP("instance-id", id))
	tasks := query.Val(out).ReplaceRootVolumeTasks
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
		params := lookup.OnlyP("volume-id", ids)
		params.Set("Owner.1", "self")
		return lookup.SnapshotsP(r, params)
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
	p := &ui.Page{Title: "Roll back the root volume?", Parent: linkTo(i)}
	if state := stateOf(i); state != cloud.Running {
		p.Body = []ui.Component{ui.Notice{Tone: ui.Warning,
			Text: "The instance is " + string(state) + ". Its root volume can be rolled back only while it is running."}}
		return p, nil
	}
	former, err := s.FormerRoots(r.Context(), *i.InstanceId)
	if err != nil {
		return nil, err
	}
	f, err := rollbackField(r, append(former, lookup.RootVolume(i)))
	p.Intro = "The instance reboots with a new root volume. It keeps its addresses and its other volumes."
	p.Form = &ui.Form{Submit: "Roll back", Danger: true, Permission: replaceRoot, Fields: []ui.Field{f,
		{Name: "DeleteReplacedRootVolume", Label: "Delete the current root volume", Type: ui.Checkbox,
			Help: "Otherwise " + lookup.RootVolume(i) + " is detached and keeps its data."}}}
	return p, err
}

func rollback(r *page.Request) (page.Outcome, error) {
	id, snapshot := r.PathValue("id"), r.Value("SnapshotId")
	switch snapshot {
	case "":
		return page.Outcome{}, page.Invalid("SnapshotId", "Choose what to roll back to.")
	case launchState:
		snapshot = ""
	}
	err := r.Do(replaceRoot, "InstanceId", id, "SnapshotId", snapshot, "ClientToken", r.ClientToken(),
		"DeleteReplacedRootVolume", r.Value("DeleteReplacedRootVolume"))
	return page.Done(ui.Resource(id).URL, "Rolling back the root volume."), err
}
