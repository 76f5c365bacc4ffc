// Package schema lists the modules of the store. Production code opens and checks a store
// only through it, because a shorter list would stop counting quotas and would leave rows
// behind when an account is deleted.
package schema

import (
	"cmp"
	"context"
	"slices"

	"eucad/store"
	"eucad/store/module/acm"
	"eucad/store/module/autoscaling"
	"eucad/store/module/cloudformation"
	"eucad/store/module/cloudwatch"
	"eucad/store/module/console"
	"eucad/store/module/deletion"
	"eucad/store/module/dlm"
	"eucad/store/module/ec2"
	"eucad/store/module/elb"
	"eucad/store/module/events"
	"eucad/store/module/iam"
	"eucad/store/module/kms"
	"eucad/store/module/lambda"
	"eucad/store/module/logs"
	"eucad/store/module/outbox"
	"eucad/store/module/rbin"
	"eucad/store/module/rds"
	"eucad/store/module/route53"
	"eucad/store/module/secretsmanager"
	"eucad/store/module/sns"
	"eucad/store/module/sqs"
	"eucad/store/module/ssm"
	"eucad/store/sql/sqldb"
)

// Modules returns the modules of all services that have tables of their own, in the order of their hooks.
func Modules() []store.Module {
	return []store.Module{ec2.Module, iam.Module, kms.Module, ssm.Module, secretsmanager.Module, console.Module,
		outbox.Module, events.Module, sqs.Module, sns.Module,
		route53.Module, acm.Module, cloudwatch.Module, autoscaling.Module,
		elb.Module, logs.Module, dlm.Module, rbin.Module, cloudformation.Module, lambda.Module, rds.Module,
		deletion.Module}
}

// Encrypting returns the modules that keep values under KMS keys.
func Encrypting() []store.Module {
	return slices.DeleteFunc(Modules(), func(m store.Module) bool { return m.Encrypted == nil })
}

// Files returns the folders that modules have in the object store.
func Files() (all []store.Files) {
	for _, m := range Modules() {
		if m.Files != nil {
			all = append(all, *m.Files)
		}
	}
	return all
}

// Items returns the resource types that can be restored alone, under their own IDs.
func Items() (all []store.Item) {
	for _, m := range Modules() {
		all = append(all, m.Revival.Items...)
	}
	account := store.AccountItem
	account.AddParts = func(ctx context.Context, backup store.Rx, v *store.Revival) error {
		return cmp.Or(store.AccountItem.AddParts(ctx, backup, v), rds.AddAccountParts(ctx, backup, v))
	}
	return append(all, account)
}

// Open is store.Open with all modules.
func Open(name string, options ...store.Option) (*store.DB, error) {
	return store.Open(name, append([]store.Option{store.WithModules(Modules()...)}, options...)...)
}

// Load is store.Load with all modules.
func Load(c sqldb.Conn, fill func() error) error { return store.Load(c, Modules(), fill) }

// Check is store.Check with all modules.
func Check(ctx context.Context, name string) ([]store.Problem, error) {
	return store.Check(ctx, name, Modules()...)
}

// Inspector returns a function that calls store.Inspect with all modules.
func Inspector(name string) func(context.Context, func(store.Rx) error) error {
	return func(ctx context.Context, f func(store.Rx) error) error {
		return store.Inspect(ctx, name, f, Modules()...)
	}
}
