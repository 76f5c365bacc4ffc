package sts

import (
	"context"

	"eucad/api/service"
	"eucad/api/sts/token"
	"eucad/api/sts/wire"
	"eucad/store/cloud"
)

func (s *server) decodeAuthorizationMessage(
	ctx context.Context, in *wire.DecodeAuthorizationMessageInput,
) (*wire.DecodeAuthorizationMessageOutput, error) {
	decoded, ok := token.DecodeMessage(s.DB, service.Account(ctx), *in.EncodedMessage)
	if !ok {
		return nil, cloud.Faultf("InvalidAuthorizationMessageException",
			"The message is incomplete or altered, or it belongs to another account.")
	}
	return &wire.DecodeAuthorizationMessageOutput{DecodedMessage: &decoded}, nil
}
