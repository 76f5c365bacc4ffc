package lambda

import (
	"cmp"
	"context"
	"slices"

	"eucad/api/service"
	"eucad/store"
	"eucad/store/module/lambda"
)

func listWork(ctx context.Context, rx store.Rx, account string) (all []service.Work, _ error) {
	versions, err1 := lambda.SelectVersions(account, "").All(ctx, rx)
	configs, err2 := lambda.EventConfigs.List(ctx, rx, account)
	mappings, err3 := lambda.Mappings.List(ctx, rx, account)
	targets := func(arns ...string) []string { return slices.DeleteFunc(arns, func(s string) bool { return s == "" }) }
	for _, v := range versions {
		all = append(all, service.Work{Kind: "function", Name: v.Name + ":" + v.Qualifier(), Origin: v.Origin,
			Targets: targets(v.DeadLetter)})
	}
	for _, c := range configs {
		if to := targets(c.OnSuccess, c.OnFailure); len(to) > 0 {
			all = append(all, service.Work{Kind: "function destination", Name: c.ARN, Origin: c.Origin, Targets: to})
		}
	}
	for _, m := range mappings {
		if m.Enabled {
			all = append(all, service.Work{Kind: "event source mapping", Name: m.UUID, Origin: m.Origin,
				Targets: []string{m.FunctionARN}})
		}
	}
	return all, cmp.Or(err1, err2, err3)
}
