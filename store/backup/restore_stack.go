package backup

import (
	"context"
	"path"
	"slices"
	"strings"

	"eucad/store"
	cfn "eucad/store/module/cloudformation"
	"eucad/store/module/logs"
	"eucad/store/module/sqs"
	"eucad/store/module/ssm"
)

// changedStacks finds the stacks that were created or changed since the backup. What they have created since can
// outlive the restore, as buckets and queues do, and then belongs to no stack.
func changedStacks(ctx context.Context, rx store.Rx, replaced string) (names []string, _ error) {
	newer, _ := store.ReadReplacedRows(cfn.Stacks, replaced) // it may well be missing or damaged
	for id, later := range newer {
		restored, ok, err := cfn.Stacks.Find(ctx, rx, id)
		switch {
		case store.Unusable(err):
			return nil, err
		case !ok && later.Status != cfn.DeleteComplete, ok && later.Pass > restored.Pass:
			names = append(names, later.AccountID+"/"+later.Name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

// markSuperseded finds the resources that their stacks have given up since the backup, and whose names stand for
// something that outlives the restore. The restored stack would otherwise delete that, with its newer data. A bucket
// needs no mark, because it records which resource has created it.
func markSuperseded(ctx context.Context, tx store.Tx, replaced string) error {
	stacks, _ := store.ReadReplacedRows(cfn.Stacks, replaced)
	if len(stacks) == 0 {
		return nil
	}
	later, _ := store.ReadReplacedRows(cfn.Resources, replaced)
	outlives := survivorsIn(replaced)
	all, err := cfn.Resources.All(ctx, tx)
	if err != nil {
		return err
	}
	all = slices.DeleteFunc(all, func(r cfn.Resource) bool {
		_, known := stacks[r.StackID]
		row, kept := later[r.ID]
		return !known || kept && !row.Superseded // an earlier restore has marked it
	})
	types := map[string]string{} // of the superseded resources, by ID
	for _, r := range all {
		if outlives(&r) {
			types[r.ID] = r.Type
		}
	}
	for _, r := range all {
		// A queue's policy and a log group's filters come with the newer one.
		isPart := func(id string) bool { return types[id] != "" && serviceOf(types[id]) == serviceOf(r.Type) }
		part := strings.HasSuffix(r.Type, "Policy") || strings.HasSuffix(r.Type, "Filter")
		if r.Superseded = types[r.ID] != "" || part && slices.ContainsFunc(r.Needs, isPart); !r.Superseded {
			continue
		}
		if err := cfn.Resources.Put(ctx, tx, r); err != nil {
			return err
		}
	}
	return nil
}

func serviceOf(resourceType string) string {
	return resourceType[:strings.LastIndex(resourceType, ":")+1]
}

// survivorsIn returns a function that reports whether the restore keeps something under a resource's name.
func survivorsIn(replaced string) func(*cfn.Resource) bool {
	queues, _ := store.ReadReplacedRows(sqs.Queues, replaced)
	groups, _ := store.ReadReplacedRows(logs.Groups, replaced)
	parameters, _ := ssm.ReplacedParameters(replaced)
	type key struct{ kind, account, name string }
	exists := map[key]bool{}
	for _, q := range queues {
		exists[key{"queue", q.AccountID, q.Name}] = true
	}
	for _, g := range groups {
		exists[key{"group", g.AccountID, g.Name}] = true
	}
	for _, p := range parameters {
		exists[key{"parameter", p.AccountID, ssm.Path(p.Name)}] = true
	}
	return func(r *cfn.Resource) bool {
		unknown := r.PhysicalID == "" // its creation was under way
		switch r.Type {
		case "AWS::SQS::Queue":
			return unknown || exists[key{"queue", r.AccountID, path.Base(r.PhysicalID)}]
		case "AWS::Logs::LogGroup":
			return unknown || exists[key{"group", r.AccountID, r.PhysicalID}]
		case "AWS::SSM::Parameter":
			return unknown || exists[key{"parameter", r.AccountID, ssm.Path(r.PhysicalID)}]
		}
		return r.Type == "AWS::Logs::LogStream" || r.Type == "AWS::S3::BucketPolicy" // these are in other databases
	}
}
