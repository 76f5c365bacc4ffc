package web

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"time"

	"eucad/api/admin"
	"eucad/api/console/balancer"
	"eucad/api/console/image"
	"eucad/api/console/instance"
	"eucad/api/lambda"
	"eucad/roles/command/catalog"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/module/elb"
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

// maxImageAncestors bounds the search for the image that another was made from.
const maxImageAncestors = 20

// sshUser returns the user of an image, or else that of the nearest image that it was made or copied from. It
// returns "" if one of those is gone.
func (w *Console) sshUser(ctx context.Context, imageID string) (user string) {
	err := w.DB.Read(ctx, func(rx store.Rx) error {
		for id, n := imageID, 0; user == "" && n <= maxImageAncestors; n++ {
			m, ok, err := ec2.Images.Find(ctx, rx, id)
			if err != nil || !ok {
				return err
			}
			if id, user = m.SourceImageID, cmp.Or(m.SSHUser, catalog.GuessUser(m.Name)); id == "" {
				user = cmp.Or(user, "root")
			}
		}
		return nil
	})
	if err != nil {
		return ""
	}
	return user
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

func (w *Console) balancerSources() balancer.Sources {
	return balancer.Sources{Diagnose: w.diagnoseTargets, Examine: w.examineBalancer, LogFailure: w.AccessLogs.Failure}
}

func (w *Console) diagnoseTargets(ctx context.Context, arn string) (all []elb.Diagnosis, err error) {
	err = w.DB.Read(ctx, func(rx store.Rx) (err error) {
		all, err = elb.Diagnose(ctx, rx, arn)
		return err
	})
	return all, err
}

func (w *Console) examineBalancer(ctx context.Context, arn string) (report elb.Report, err error) {
	err = w.DB.Read(ctx, func(rx store.Rx) (err error) {
		report, err = elb.Examine(ctx, rx, arn)
		return err
	})
	return report, err
}

func (w *Console) functionRuntimes(ctx context.Context) (all []string, err error) {
	err = w.DB.Read(ctx, func(rx store.Rx) (err error) {
		all, err = lambda.InstalledRuntimes(ctx, rx, w.Guests)
		return err
	})
	return all, err
}

// imageImports returns what pulls and uploads images for the web console. It offers only the built-in catalog,
// because another one can name files on this host.
func imageImports(operator http.Handler) *image.Imports {
	client := admin.NewLocalClient(operator)
	return &image.Imports{Admin: client, Catalog: func(ctx context.Context) (all []image.Stock, err error) {
		c, err := catalog.Load(ctx, "")
		if err != nil {
			return nil, err
		}
		for _, e := range c.Images {
			all = append(all, image.Stock{Name: e.Name,
				Pull: func(ctx context.Context, mirror string, to image.Reporter) (admin.Progress, error) {
					return catalog.Importer{Client: client, Show: to.Show, Note: to.Note}.Pull(ctx, &e, mirror)
				}})
		}
		return all, nil
	}}
}
