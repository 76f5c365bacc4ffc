package lambda

import (
	"cmp"
	"context"
	"math"
	"strings"

	"eucad/api/lambda/wire"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/module/lambda"
)

// minUnreserved is the concurrency that stays for the functions without a reservation.
const minUnreserved = 100

func (s *server) putConcurrency(
	ctx context.Context, tx store.Tx, in *wire.PutFunctionConcurrencyInput,
) (*wire.PutFunctionConcurrencyOutput, error) {
	if strings.HasSuffix(*in.FunctionName, lambda.Latest) {
		return nil, errQualified
	}
	t, err := s.useFunction(ctx, tx.Rx, "PutFunctionConcurrency", in.FunctionName)
	if err != nil {
		return nil, ifMissing(err, noFunction(t.qualifiedARN()))
	}
	limit, reserved, err := lambda.Quota(ctx, tx.Rx, t.account, lambda.QuotaConcurrency)
	if err != nil {
		return nil, err
	}
	if more := *in.ReservedConcurrentExecutions - t.function.Reservation(); more > 0 &&
		reserved+more > limit-minUnreserved {
		return nil, invalid("Specified ReservedConcurrentExecutions for function decreases account's "+
			"UnreservedConcurrentExecution below its minimum value of [%d].", min(limit, minUnreserved))
	}
	t.function.Reserved = in.ReservedConcurrentExecutions
	return &wire.PutFunctionConcurrencyOutput{ReservedConcurrentExecutions: t.function.Reserved},
		lambda.Functions.Put(ctx, tx, t.function)
}

func (s *server) getConcurrency(
	ctx context.Context, rx store.Rx, in *wire.GetFunctionConcurrencyInput,
) (*wire.GetFunctionConcurrencyOutput, error) {
	t, err := s.useFunction(ctx, rx, "GetFunctionConcurrency", in.FunctionName)
	return &wire.GetFunctionConcurrencyOutput{ReservedConcurrentExecutions: t.function.Reserved}, err
}

func (s *server) deleteConcurrency(
	ctx context.Context, tx store.Tx, in *wire.DeleteFunctionConcurrencyInput,
) (*wire.DeleteFunctionConcurrencyOutput, error) {
	t, err := s.useFunction(ctx, tx.Rx, "DeleteFunctionConcurrency", in.FunctionName)
	if err != nil {
		return nil, err
	}
	t.function.Reserved = nil
	return nil, lambda.Functions.Put(ctx, tx, t.function)
}

func (s *server) getAccountSettings(
	ctx context.Context, rx store.Rx, _ *wire.GetAccountSettingsInput,
) (*wire.GetAccountSettingsOutput, error) {
	account := service.Account(ctx)
	concurrency, reserved, err1 := lambda.Quota(ctx, rx, account, lambda.QuotaConcurrency)
	storage, stored, err2 := lambda.Quota(ctx, rx, account, lambda.QuotaCode)
	_, functions, err3 := lambda.Quota(ctx, rx, account, lambda.QuotaFunctions)
	concurrency, storage = min(concurrency, math.MaxInt32), min(storage, 1<<53-1) // what clients' numbers can hold
	return &wire.GetAccountSettingsOutput{
		AccountUsage: &wire.AccountUsage{FunctionCount: &functions, TotalCodeSize: &stored},
		AccountLimit: &wire.AccountLimit{TotalCodeSize: &storage, CodeSizeZipped: new(int64(maxZipped)),
			CodeSizeUnzipped: new(int64(maxUnzipped)), ConcurrentExecutions: &concurrency,
			UnreservedConcurrentExecutions: new(max(0, concurrency-reserved))},
	}, cmp.Or(err1, err2, err3)
}
