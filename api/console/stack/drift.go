package stack

import (
	"eucad/api/cloudformation/wire"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/query"
)

func detectDrift(r *page.Request) (page.Outcome, error) {
	id := r.Value("name")
	out, err := r.Call[wire.DetectStackDriftOutput](&wire.DetectStackDriftInput{StackName: &id})
	detection := query.Val(out.StackDriftDetectionId)
	return page.Outcome{URL: page.URL(base+"/drift", "name", id, "detection", detection)}, err
}

// detectionNotice reports on the detection that the user has started, unless it has completed.
func detectionNotice(r *page.Request) ui.Component {
	if r.Value("detection") == "" {
		return nil
	}
	out, err := r.Call[wire.DescribeStackDriftDetectionStatusOutput](
		&wire.DescribeStackDriftDetectionStatusInput{StackDriftDetectionId: r.Optional("detection")})
	switch {
	case err != nil:
		return ui.Failed(err)
	case *out.DetectionStatus == "DETECTION_IN_PROGRESS":
		return ui.Notice{Tone: ui.Busy, Text: "Comparing the resources with the template."}
	case *out.DetectionStatus == "DETECTION_FAILED":
		return ui.Notice{Tone: ui.Bad, Title: "Not all resources were checked", Text: query.Val(out.DetectionStatusReason)}
	}
	return nil
}

func driftView(r *page.Request, s *wire.Stack) []ui.Component {
	notice := detectionNotice(r) // before the results, so that they are complete if it says so
	all, err := r.All(&wire.DescribeStackResourceDriftsInput{StackName: s.StackId},
		func(out *wire.DescribeStackResourceDriftsOutput) []wire.StackResourceDrift {
			return out.StackResourceDrifts
		})
	t := ui.Table{Label: "Drifted resources", Columns: []string{"Logical ID", "Drift", "Property", "Expected", "Actual"},
		Empty: ui.Empty{Text: "No changes outside the stack have been found."}}
	for _, d := range all {
		name, state := ui.Value{Text: *d.LogicalResourceId, Note: *d.ResourceType}, status(d.StackResourceDriftStatus)
		if len(d.PropertyDifferences) == 0 && state.Text != "IN_SYNC" && state.Text != "NOT_CHECKED" {
			t.Add("", name, state, ui.Text(query.Val(d.DriftStatusReason)), ui.Value{}, ui.Value{})
		}
		for _, p := range d.PropertyDifferences {
			t.Add("", name, state, ui.Mono(*p.PropertyPath), ui.Mono(query.Val(p.ExpectedValue)),
				ui.Mono(query.Val(p.ActualValue)))
		}
	}
	var d ui.Details
	drift := query.Val(s.DriftInformation)
	d.Add("Status", status(drift.StackDriftStatus))
	d.Add("Last checked", ui.Time(query.Val(drift.LastCheckTimestamp)))
	if drift.LastCheckTimestamp == nil {
		t.Empty.Text = "Drift detection finds changes that were made outside the stack. It changes nothing."
	}
	return []ui.Component{notice, ui.Section{Title: "Drift", Body: []ui.Component{d, orFailure(t, err)},
		Actions: []ui.Action{button(r, "Detect drift", "/detect-drift", *s.StackId, "DetectStackDrift").Immediate()}}}
}
