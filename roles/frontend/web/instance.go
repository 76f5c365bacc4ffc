package web

import (
	"context"
	"slices"
	"time"

	"eucad/api/admin"
	"eucad/api/console/instance"
	"eucad/roles/command/catalog"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/module/series"
)

func (w *Console) instanceSources() instance.Sources {
	return instance.Sources{Timeline: w.launchTimeline, Metrics: w.instanceMetrics, SSHUser: w.sshUser,
		VolumesHealthy: w.volumesHealthy, FormerRoots: w.formerRoots}
}

func (w *Console) formerRoots(ctx context.Context, id string) (volumes []string, err error) {
	var replacements []cloud.RootReplacement
	err = w.DB.Read(ctx, func(rx store.Rx) (err error) {
		replacements, err = ec2.ReplacementsOfInstance(ctx, rx, id)
		return err
	})
	for _, r := range replacements {
		volumes = append(volumes, r.Old)
	}
	return volumes, err
}

func (w *Console) volumesHealthy(ctx context.Context) bool {
	var impaired bool
	err := w.DB.Read(ctx, func(rx store.Rx) (err error) {
		impaired, err = ec2.AnyVolumeImpaired(ctx, rx)
		return err
	})
	return err == nil && !impaired
}

func (w *Console) sshUser(ctx context.Context, imageID string) string {
	var m cloud.Image
	err := w.DB.Read(ctx, func(rx store.Rx) (err error) {
		m, _, err = ec2.Images.Find(ctx, rx, imageID)
		return err
	})
	if err != nil || m.SSHUser != "" {
		return m.SSHUser
	}
	return catalog.GuessUser(m.Name)
}

// launchTimeline returns the latest launch or start of an instance. It passes on no step's text, because that can
// name nodes, host paths and other tenants' instances.
func (w *Console) launchTimeline(ctx context.Context, id string) (t instance.Timeline, err error) {
	e, err := w.Admin.Explain(ctx, id)
	for _, start := range slices.Backward(e.Starts) {
		accepted := func(s admin.Step) bool { return s.Phase == string(cloud.EventAccepted) }
		if !slices.ContainsFunc(start.Timeline, accepted) { // a reboot
			continue
		}
		t.Began = start.Began
		for _, s := range start.Timeline {
			t.Steps = append(t.Steps, instance.Step{Phase: s.Phase, Took: time.Duration(s.MS * float64(time.Millisecond))})
		}
		break
	}
	return t, err
}

func (w *Console) instanceMetrics(
	ctx context.Context, id string, queries []series.Query, from, to time.Time,
) ([]series.Result, error) {
	var i cloud.Instance
	err := w.DB.Read(ctx, func(rx store.Rx) (err error) {
		i, _, err = ec2.Instances.Find(ctx, rx, id)
		return err
	})
	if err != nil {
		return nil, err
	}
	plan, err := series.Compile(queries)
	if err != nil {
		return nil, err
	}
	return w.Series.Evaluate(ctx, i.AccountID, plan, from, to)
}
