package access

import (
	"testing"

	"eucad/api/service/servicetest"
)

func TestUserWithoutPolicies(t *testing.T) {
	t.Parallel()
	s := servicetest.New(t)
	user := s.Root.AddUser("nobody")
	s.Root.Query("ec2:DescribeVpcs").OK("<vpcId>")
	user.Query("ec2:DescribeVpcs").Fails("UnauthorizedOperation", "user/nobody", "ec2:DescribeVpcs")
	user.Query("iam:ListAccountAliases").Fails("AccessDenied")
	user.JSON("ssm:DescribeParameters", "{}").Fails("AccessDeniedException")
}
