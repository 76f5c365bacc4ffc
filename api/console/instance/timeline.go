package instance

import (
	"strings"
	"time"

	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/store/cloud"
)

// A Timeline is the latest launch or start of an instance.
type Timeline struct {
	Began time.Time
	Steps []Step
}

// A Step is a part of a Timeline. Its Phase is as eucad explain prints it.
type Step struct {
	Phase string
	Took  time.Duration
}

// stepLabels leaves out migrations, which are the operator's business, and what follows the launch.
var stepLabels = map[cloud.EventKind]string{
	cloud.EventAccepted: "Request accepted",
	cloud.EventPlaced:   "Host chosen",
	cloud.EventPlan:     "Sent to the host",
	cloud.EventWaiting:  "Waiting",
	cloud.EventRunning:  "Running",
	cloud.EventEnding:   "Terminated during launch",
}

func (s Sources) timeline(r *page.Request, id string) ui.Section {
	const heading = "Launch timeline"
	timeline, err := s.Timeline(r.Context(), id)
	if err != nil {
		return ui.Box(heading, ui.Failed(err))
	}
	t := ui.Table{Label: heading, Columns: []string{"Step", "Took"},
		Empty: ui.Empty{Text: "The launch is no longer on record."}}
	var total time.Duration
	for _, step := range timeline.Steps {
		kind, took := cloud.EventKind(step.Phase), duration(step.Took)
		if phase, ok := strings.CutPrefix(step.Phase, "node: "); ok { // a part of the next step, so not added to total
			t.Add("", ui.Text("On the host: "+phase), took)
			continue
		}
		total += step.Took
		switch kind {
		case cloud.EventAccepted:
			took = ui.Text(timeline.Began.UTC().Format("at 2006-01-02 15:04:05 UTC"))
		case cloud.EventRunning, cloud.EventEnding:
			t.Add("", ui.Text(stepLabels[kind]), ui.Text(duration(total).Text+" in all"))
			return ui.Box(heading, t)
		}
		if label, ok := stepLabels[kind]; ok {
			t.Add("", ui.Text(label), took)
		}
	}
	return ui.Box(heading, t)
}

func duration(d time.Duration) ui.Value {
	if d < time.Second {
		return ui.Textf("%.1f ms", d.Seconds()*1000)
	}
	return ui.Textf("%.1f s", d.Seconds())
}
