package ssm

import (
	"cmp"
	"context"

	"eucad/api/ssm/wire"
	"eucad/store"
)

func (s *server) labelParameterVersion(
	ctx context.Context, tx store.Tx, in *wire.LabelParameterVersionInput,
) (*wire.LabelParameterVersionOutput, error) {
	p, err := getOwn(ctx, tx, *in.Name)
	if err != nil {
		return nil, err
	}
	number := *cmp.Or(in.ParameterVersion, &p.Latest.Number)
	invalid, err := p.Label(ctx, tx, number, in.Labels)
	return &wire.LabelParameterVersionOutput{InvalidLabels: invalid, ParameterVersion: &number}, err
}

func (s *server) unlabelParameterVersion(
	ctx context.Context, tx store.Tx, in *wire.UnlabelParameterVersionInput,
) (*wire.UnlabelParameterVersionOutput, error) {
	p, err := getOwn(ctx, tx, *in.Name)
	if err != nil {
		return nil, err
	}
	removed, invalid, err := p.Unlabel(ctx, tx, *in.ParameterVersion, in.Labels)
	return &wire.UnlabelParameterVersionOutput{RemovedLabels: removed, InvalidLabels: invalid}, err
}
