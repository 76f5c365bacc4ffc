package web

import (
	"context"

	"eucad/api/console/balancer"
	"eucad/store"
	"eucad/store/module/elb"
)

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
