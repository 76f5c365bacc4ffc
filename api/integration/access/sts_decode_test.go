package access

import (
	"html"
	"strings"
	"testing"

	"eucad/api/service/servicetest"
)

func TestDecodeAuthorizationMessage(t *testing.T) {
	t.Parallel()
	s := servicetest.New(t)
	user := s.Root.AddUser("ann", servicetest.Policy(`"Sid": "NoVpcs", "Effect": "Deny", "Action": "ec2:DescribeVpcs",
		"Resource": "*"`))
	_, encoded, _ := strings.Cut(user.Query("ec2:DescribeVpcs").Fails("UnauthorizedOperation").Field("Message"),
		"Encoded authorization failure message: ")
	decode := func(c *servicetest.Client, message string) *servicetest.Response {
		return c.Query("sts:DecodeAuthorizationMessage", "EncodedMessage", message)
	}
	got := html.UnescapeString(decode(s.Root, encoded).OK().Field("DecodedMessage"))
	for _, want := range []string{`"allowed":false,"explicitDeny":true`, `"statementId":"NoVpcs"`, `"name":"ann"`,
		`"action":"ec2:DescribeVpcs"`, `{"key":"aws:RequestedRegion","values":{"items":[{"value":"test-1"}]}}`} {
		if !strings.Contains(got, want) {
			t.Errorf("the decoded message lacks %s: %s", want, got)
		}
	}
	decode(user, encoded).Fails("AccessDenied")
	decode(s.Other, encoded).Fails("InvalidAuthorizationMessageException")
	decode(s.Root, encoded[:len(encoded)-4]).Fails("InvalidAuthorizationMessageException")
}
