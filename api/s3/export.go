package s3

import (
	"context"
	"io"

	"eucad/store/cloud"
)

// DeliverExport writes an exported image into a bucket of the account, if the account may write it there.
func (s *Server) DeliverExport(ctx context.Context, account, bucket, key string, in io.Reader) error {
	c, err := s.exportCall(ctx, account, bucket, key)
	if err != nil {
		return err
	}
	return c.deliver("application/octet-stream", in)
}

// CheckExport returns the error with which DeliverExport would be refused now.
func (s *Server) CheckExport(ctx context.Context, account, bucket, key string) error {
	c, err := s.exportCall(ctx, account, bucket, key)
	if err != nil {
		return err
	}
	return s.deps.DB.Read(ctx, c.checkDefaultKey)
}

// exportCall returns the authorized upload of an export. Like Fetch, it acts as the account.
func (s *Server) exportCall(ctx context.Context, account, bucket, key string) (*call, error) {
	b, err := s.bucket(bucket)
	if err != nil {
		return nil, err
	}
	c, err := s.accountCall(ctx, b, account)
	if err != nil {
		return nil, err
	}
	c.key = key
	if err = c.newCheck(b, "s3:PutObject", key).run(); b.Owner != account || cloud.FaultCode(err) != "" {
		return nil, cloud.Faultf("AccessDenied", "The bucket %s denies s3:PutObject to your account.", bucket)
	}
	return c, err
}
