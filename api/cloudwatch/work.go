package cloudwatch

import (
	"context"
	"slices"

	"eucad/api/service"
	"eucad/store"
	"eucad/store/module/cloudwatch"
)

// listWork is a service.WorkLister.
func listWork(ctx context.Context, rx store.Rx, account string) (all []service.Work, _ error) {
	alarms, err := cloudwatch.Alarms.List(ctx, rx, account)
	for _, a := range alarms {
		if len(operationsOf(&a.Config)) > 0 {
			all = append(all, service.Work{Kind: "alarm action", Name: a.Name, Origin: a.Config.Origin})
		}
		targets := slices.DeleteFunc(a.Config.AllActions(), func(to string) bool { return !isTopic(to) && !isFunction(to) })
		if len(targets) > 0 {
			all = append(all, service.Work{Kind: "alarm notification", Name: a.Name, Targets: targets})
		}
	}
	return all, err
}
