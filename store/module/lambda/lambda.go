// Package lambda holds the types, tables and rules of Lambda. The code itself is in the object store; see Folder.
package lambda

import (
	"context"
	"slices"
	"strings"

	"eucad/store"
	"eucad/store/cloud"
)

// The kinds of quotas.
const (
	QuotaFunctions   = "lambda-functions"
	QuotaConcurrency = "lambda-concurrency"
	QuotaCode        = "lambda-code-bytes"
	QuotaMappings    = "lambda-event-sources"
	quotaUnusedCode  = "lambda-unused-code-bytes"
)

const (
	invalidParameter = "InvalidParameterValueException"
	storageExceeded  = "CodeStorageExceededException"
)

// AWS allows any number of functions, and 75 GB of code. Here all accounts share one database and one disk.
var quotas = []cloud.Quota{
	{Kind: QuotaFunctions, Name: "Functions", Default: 10_000, Unit: "functions", Per: "account",
		Fault: invalidParameter},
	{Kind: QuotaConcurrency, Name: "Concurrent executions", Default: 1000, Unit: "concurrent executions",
		Per: "account", Fault: invalidParameter},
	{Kind: QuotaCode, Name: "Function and layer storage, in bytes", Default: 10 << 30, Unit: "bytes of code",
		Per: "account", Fault: storageExceeded},
	{Kind: quotaUnusedCode, Name: "Storage for recently replaced or deleted code, in bytes", Default: 10 << 30,
		Unit: "bytes of recently replaced code", Per: "account", Fault: storageExceeded},
	{Kind: QuotaMappings, Name: "Event source mappings", Default: 1000, Unit: "event source mappings", Per: "account",
		Fault: invalidParameter},
}

// Module is Lambda's part of the store.
var Module = store.Module{
	Name: "lambda",
	Tables: []store.AnyTable{Functions, Versions, Aliases, Layers, counters, files, Policies, EventConfigs, URLs,
		Mappings},
	Quotas:      quotas,
	Invariants:  []func(context.Context, store.Rx) ([]string, error){checkFunctions, checkCode},
	Bookkeeping: []store.Kind{counters.Kind, files.Kind},
	Files:       &store.Files{Folder: Folder, Needed: neededFiles},
	Revival:     revival,
	ARN: func(_, _, id string) string {
		if !strings.HasPrefix(id, "arn:") { // a file has none
			return ""
		}
		return id
	},
}

const (
	notForHosts = "the front end sends a guest its function"
	byRecords   = "the quota on records bounds them"
)

// Quota returns an account's limit of one kind, which may be cloud.NoLimit, and its use. The use of QuotaConcurrency is
// what its functions have reserved.
func Quota(ctx context.Context, rx store.Rx, account, kind string) (limit, used int64, _ error) {
	limits, err := rx.Limits(ctx, account)
	if err != nil {
		return 0, 0, err
	}
	all, err := rx.Used(ctx, account)
	q := &quotas[slices.IndexFunc(quotas, func(q cloud.Quota) bool { return q.Kind == kind })]
	return limits.OfQuota(q), all[kind], err
}

// PackOf returns the pack that has a runtime, or "" if the function brings its own.
func PackOf(runtime string) string {
	if strings.HasPrefix(runtime, "provided") {
		return ""
	}
	return runtime
}

// unqualified removes the version or alias from the ARN of one.
func unqualified(arn string) string {
	base, _, _ := strings.CutLast(arn, ":")
	return base
}

// Parts selects a function's rows of Aliases, EventConfigs or URLs.
func Parts[T any](t *store.Table[T], f *Function) *store.Selection[T] {
	s := store.Select(t, f.AccountID, "id")
	s.KeyPrefix(f.ARN + ":")
	return s
}
