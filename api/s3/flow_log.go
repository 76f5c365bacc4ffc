package s3

import (
	"context"
	"io"

	"eucad/store"
	"eucad/store/cloud"
)

// flowLogService is the principal that writes VPC flow logs.
const flowLogService = "delivery.logs.amazonaws.com"

// DeliverFlowLog writes a flow log file into a bucket of the account.
func (s *Server) DeliverFlowLog(ctx context.Context, account, bucket, key string, in io.Reader) error {
	c, err := s.flowLogCall(ctx, account, bucket, key)
	if err != nil {
		return err
	}
	return c.deliver("application/octet-stream", in)
}

// AcceptsFlowLog reports whether DeliverFlowLog would be allowed now.
func (s *Server) AcceptsFlowLog(ctx context.Context, rx store.Rx, account, bucket, key string) bool {
	c, err := s.flowLogCall(inTransaction(ctx, rx), account, bucket, key)
	return err == nil && c.checkDefaultKey(rx) == nil
}

// flowLogCall returns the authorized upload of a flow log file. It looks only for a Deny, because AWS adds the
// Allow itself when the bucket's owner creates a flow log.
func (s *Server) flowLogCall(ctx context.Context, account, bucket, key string) (*call, error) {
	b, err := s.bucket(bucket)
	if err != nil {
		return nil, err
	}
	if b.Owner != account {
		return nil, cloud.Faultf("AccessDenied", "The bucket %s belongs to another account.", bucket)
	}
	c := s.serviceCall(ctx, b, flowLogService, "arn:aws:logs:"+s.Region+":"+account+":*", account)
	c.key = key
	k := c.newCheck(b, "s3:PutObject", key)
	if k.decide().Explicit {
		return nil, cloud.Faultf("AccessDenied", "The policy of bucket %s denies s3:PutObject to %s.", bucket,
			flowLogService)
	}
	return c, k.err
}
