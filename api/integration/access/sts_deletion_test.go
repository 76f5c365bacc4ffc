package access

import (
	"testing"

	"eucad/api/service/servicetest"
)

func TestDeletingUserEndsItsSessions(t *testing.T) {
	t.Parallel()
	root := servicetest.New(t).Root
	all := servicetest.Policy(`"Effect": "Allow", "Action": "*", "Resource": "*"`)
	user := root.AddUser("ann", all)
	clients := []*servicetest.Client{user, user.Session(user.Query("sts:GetSessionToken")),
		user.Session(user.Query("sts:GetFederationToken", "Name", "guest", "Policy", all))}
	for _, c := range clients {
		c.Query("ec2:DescribeVpcs").OK()
	}
	root.Query("iam:DeleteAccessKey", "UserName", "ann", "AccessKeyId", user.KeyID).OK()
	root.Query("iam:DeleteUserPolicy", "UserName", "ann", "PolicyName", "policy1").OK()
	root.Query("iam:DeleteUser", "UserName", "ann").OK()
	root.AddUser("ann", all)
	for _, c := range clients {
		c.Query("ec2:DescribeVpcs").Fails("AuthFailure")
	}
}
