package s3

import (
	"context"
	"io"

	"eucad/store/cloud"
)

// flowLogService is the principal that writes VPC flow logs.
const flowLogService = "delivery.logs.amazonaws.com"

// DeliverFlowLog writes a flow log file into a bucket of the account.
func (s *Server) DeliverFlowLog(ctx context.Context, account, bucket, key string, in io.Reader) error {
	if err := s.checkFlowLog(ctx, account, bucket, key); err != nil {
		return err
	}
	return s.Deliver(ctx, account, bucket, key, "application/octet-stream", in)
}

// AcceptsFlowLog reports whether DeliverFlowLog would be allowed now.
func (s *Server) AcceptsFlowLog(ctx context.Context, account, bucket, key string) bool {
	return s.checkFlowLog(ctx, account, bucket, key) == nil
}

// checkFlowLog looks only for a Deny, because AWS adds the Allow itself when the bucket's owner
// creates a flow log. Legacy policies are exempt, so that an upgrade stops no flow log.
func (s *Server) checkFlowLog(ctx context.Context, account, bucket, key string) error {
	b, err := s.bucket(bucket)
	if err != nil {
		return err
	}
	if b.Owner != account {
		return cloud.Faultf("AccessDenied", "The bucket %s belongs to another account.", bucket)
	}
	c := s.serviceCall(ctx, b, flowLogService, "arn:aws:logs:"+s.Region+":"+account+":*", account)
	k := c.newCheck(b, "s3:PutObject", key)
	if !c.hasLegacyPolicy(b) && k.decide().Explicit {
		return cloud.Faultf("AccessDenied", "The policy of bucket %s denies s3:PutObject to %s.", bucket,
			flowLogService)
	}
	return k.err
}
