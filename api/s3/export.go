package s3

import (
	"context"
	"io"

	"eucad/store/cloud"
)

// DeliverExport writes an exported image into a bucket of the account, if the account may write it there.
func (s *Server) DeliverExport(ctx context.Context, account, bucket, key string, in io.Reader) error {
	if err := s.CheckExport(ctx, account, bucket, key); err != nil {
		return err
	}
	return s.Deliver(ctx, account, bucket, key, "application/octet-stream", in)
}

// CheckExport returns the error with which DeliverExport would be refused now. Like Fetch, an export acts as
// the account. Legacy policies are exempt, so that an upgrade stops no export.
func (s *Server) CheckExport(ctx context.Context, account, bucket, key string) error {
	b, err := s.bucket(bucket)
	if err != nil {
		return err
	}
	c, err := s.accountCall(ctx, b, account)
	if err != nil {
		return err
	}
	k := c.newCheck(b, "s3:PutObject", key)
	k.ownPoliciesOnly = c.hasLegacyPolicy(b)
	if err = k.run(); b.Owner != account || cloud.FaultCode(err) != "" {
		return cloud.Faultf("AccessDenied", "The bucket %s denies s3:PutObject to your account.", bucket)
	}
	return err
}
