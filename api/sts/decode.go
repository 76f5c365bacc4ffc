package sts

import (
	"context"

	"eucad/api/query"
	"eucad/api/sts/token"
	"eucad/api/sts/wire"
	"eucad/store/cloud"
)

func (s *server) decodeAuthorizationMessage(
	ctx context.Context, in *wire.DecodeAuthorizationMessageInput,
) (*wire.DecodeAuthorizationMessageOutput, error) {
	if len(*in.EncodedMessage) > token.MaxMessage {
		return nil, violation("encodedMessage", "have a length between 1 and %d", token.MaxMessage)
	}
	decoded, ok := token.DecodeMessage(s.DB, query.FromContext(ctx).Account, *in.EncodedMessage)
	if !ok {
		return nil, cloud.Faultf("InvalidAuthorizationMessageException",
			"The message is incomplete or altered, or it belongs to another account.")
	}
	return &wire.DecodeAuthorizationMessageOutput{DecodedMessage: &decoded}, nil
}
