package lambda

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"eucad/store"
)

// checkFunctions reports the parts that a function lacks, those without a function, and damaged environments.
func checkFunctions(ctx context.Context, rx store.Rx) (problems []string, _ error) {
	functions, err1 := Functions.All(ctx, rx)
	versions, err2 := Versions.All(ctx, rx)
	aliases, err3 := Aliases.All(ctx, rx)
	exists := map[string]bool{}
	need := func(user, arn string) {
		if !exists[arn] {
			problems = append(problems, fmt.Sprintf("%s needs %s, which does not exist", user, arn))
		}
	}
	for _, f := range functions {
		exists[f.ARN] = true
	}
	for _, v := range versions {
		exists[v.ARN] = true
		need(v.ARN, v.FunctionARN())
		if _, err := v.Variables(rx); err != nil {
			problems = append(problems, fmt.Sprintf("the environment of %s is damaged: %v", v.ARN, err))
		}
	}
	for _, f := range functions {
		need(f.ARN, f.ARN+":"+Latest)
	}
	for _, a := range aliases {
		for _, version := range []string{a.Version, a.Other} {
			if version != "" {
				need(a.ARN, a.VersionARN(version))
			}
		}
	}
	return problems, cmp.Or(err1, err2, err3)
}

// checkCode reports files whose count of users is wrong, so that they would be deleted too early or never.
func checkCode(ctx context.Context, rx store.Rx) (problems []string, _ error) {
	versions, err1 := Versions.All(ctx, rx)
	layers, err2 := Layers.All(ctx, rx)
	rows, err3 := files.All(ctx, rx)
	uncounted := countUsers(versions, layers)
	for _, f := range rows {
		uncounted[f.ID] -= f.Users
	}
	for _, name := range slices.Sorted(maps.Keys(uncounted)) {
		if n := uncounted[name]; n != 0 {
			problems = append(problems, fmt.Sprintf("the count of the users of the function code %s is off by %d", name, n))
		}
	}
	return problems, cmp.Or(err1, err2, err3)
}
