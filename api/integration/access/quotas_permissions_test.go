package access

import (
	"testing"

	"eucad/api/service/servicetest"
)

func TestPermissions(t *testing.T) {
	s := servicetest.New(t)
	u := s.Root.AddUser("reader", servicetest.Policy(
		`"Effect": "Allow", "Action": "servicequotas:GetServiceQuota", "Resource": "arn:aws:servicequotas:test-1:`+
			s.Root.Account+`:vpc/*", "Condition": {"StringEquals": {"servicequotas:service": "vpc"}}`,
		`"Effect": "Allow", "Action": "servicequotas:ListServices", "Resource": "*"`))
	u.JSON("servicequotas:ListServices", `{}`).OK()
	u.JSON("servicequotas:GetServiceQuota", `{"ServiceCode": "vpc", "QuotaCode": "L-F678F1CE"}`).OK()
	u.JSON("servicequotas:GetServiceQuota", `{"ServiceCode": "ec2", "QuotaCode": "L-1216C47A"}`).
		Fails("AccessDeniedException")
	u.JSON("servicequotas:ListServiceQuotas", `{"ServiceCode": "vpc"}`).Fails("AccessDeniedException")
}
