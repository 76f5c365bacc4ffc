package lambda

import (
	"context"
	"time"

	"eucad/store"
	"eucad/store/cloud"
)

// A Mapping is an event source mapping: it calls a function with the messages of a queue, which the function's role
// reads.
type Mapping struct {
	ARN, AccountID, UUID string
	FunctionARN          string // qualified, if the request's was; the function may be gone
	SourceARN            string
	Enabled              bool
	Modified             time.Time
	Origin               *cloud.Origin     `json:",omitempty"` // of the last change
	Tags                 map[string]string `json:",omitempty"`

	BatchSize, WindowSeconds int64
	MaxConcurrency           int64    `json:",omitempty"` // 0 for no limit
	Filters                  []string `json:",omitempty"` // patterns of the dialect pattern.Events; one must match
	ReportFailures           bool     `json:",omitempty"` // the function may return batchItemFailures
}

// Mappings is their table, by ARN. The column enabled has an index across accounts.
var Mappings = store.NewTable(
	store.Noun{Kind: "lambda_mapping", NotForHosts: notForHosts,
		Uses: []store.Use{{Kind: "'" + QuotaMappings + "'", N: "1"}}},
	func(m *Mapping) (id, account string) { return m.ARN, m.AccountID },
	store.Column[Mapping]{Name: "function_arn", Value: func(m *Mapping) any { return m.FunctionARN }},
	store.Column[Mapping]{Name: "source_arn", Value: func(m *Mapping) any { return m.SourceARN }},
	store.Column[Mapping]{Name: "enabled", Value: func(m *Mapping) any { return m.Enabled }},
)

// EnabledMappings lists those of all accounts. It reads no body, so a damaged one stops no other.
func EnabledMappings(ctx context.Context, rx store.Rx) ([]store.Due, error) {
	return rx.Due(ctx, `SELECT id, account_id, 0 FROM lambda_mapping WHERE enabled = 1 ORDER BY id`)
}

// SelectMappings selects an account's mappings of a function and a source. "" stands for any.
func SelectMappings(account, functionARN, sourceARN string) *store.Selection[Mapping] {
	s := store.Select(Mappings, account, "id")
	if functionARN != "" {
		s.Is(store.Index{Column: "function_arn"}, functionARN)
		s.Keep(func(m *Mapping) bool { return m.FunctionARN == functionARN })
	}
	if sourceARN != "" {
		s.Is(store.Index{Column: "source_arn"}, sourceARN)
		s.Keep(func(m *Mapping) bool { return m.SourceARN == sourceARN })
	}
	return s
}
