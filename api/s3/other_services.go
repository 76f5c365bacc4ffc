package s3

import (
	"context"

	"eucad/api/authz"
	"eucad/store"
)

// CheckAccess returns a Fault unless the caller of ctx may itself perform s3:GetObject or s3:PutObject on an
// object, and use its KMS key. EC2 asks before it starts a task, which then runs with the rights of the account.
func (s *Server) CheckAccess(ctx context.Context, rx store.Rx, action, bucket, key string) error {
	caller := authz.From(authz.Via(ctx, "ec2"))
	if caller == nil {
		return authz.ErrNoPrincipal
	}
	if caller.Principal == nil {
		return nil
	}
	b, err := s.bucket(bucket)
	if err != nil {
		return err
	}
	c := s.internalCall(inTransaction(ctx, rx), b, caller.Identity, nil)
	c.key, c.knownCaller = key, caller
	k := c.newCheck(b, action, key)
	if err := k.result(k.decide()); err != nil {
		return err
	}
	if action == "s3:PutObject" {
		return c.checkDefaultKey(rx)
	}
	if m := k.object(); m != nil && m.hasKMSKey() {
		return c.decryptKey(rx, m)
	}
	return k.err
}
