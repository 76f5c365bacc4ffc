package lambda

import (
	"context"

	"eucad/store"
)

// A counter outlives its function or layer, so that the ARN of a version never names other code.
type counter struct {
	ARN, AccountID string
	Last           int64
}

var counters = store.NewTable(
	store.Noun{Kind: "lambda_counter", NotForHosts: notForHosts, NotLimited: byRecords, Unlisted: true},
	func(c *counter) (id, account string) { return c.ARN, c.AccountID },
)

func nextNumber(ctx context.Context, tx store.Tx, account, arn string) (int64, error) {
	c, _, err := counters.Find(ctx, tx, arn)
	if err != nil {
		return 0, err
	}
	return c.Last + 1, counters.Put(ctx, tx, counter{arn, account, c.Last + 1})
}
