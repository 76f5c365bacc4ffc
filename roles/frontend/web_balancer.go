package frontend

import (
	"context"

	"eucad/api/console/balancer"
	"eucad/store"
	"eucad/store/module/elb"
)

func (f *FrontEnd) balancerSources() balancer.Sources {
	return balancer.Sources{Diagnose: f.diagnoseTargets, Examine: f.examineBalancer, LogFailure: f.AccessLogs.Failure}
}

func (f *FrontEnd) diagnoseTargets(ctx context.Context, arn string) (all []elb.Diagnosis, err error) {
	err = f.db.Read(ctx, func(rx store.Rx) (err error) {
		all, err = elb.Diagnose(ctx, rx, arn)
		return err
	})
	return all, err
}

func (f *FrontEnd) examineBalancer(ctx context.Context, arn string) (report elb.Report, err error) {
	err = f.db.Read(ctx, func(rx store.Rx) (err error) {
		report, err = elb.Examine(ctx, rx, arn)
		return err
	})
	return report, err
}
