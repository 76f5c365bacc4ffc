package access

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"eucad/api/service/servicetest"
)

func TestAccountPolicyMustBeAbleToApply(t *testing.T) {
	inSite(t, func(s *authzSite) {
		const ec2 = "arn:aws:ec2:*:*:"
		for _, tt := range []struct{ action, resource, key, refusal string }{
			{"ec2:RunInstances", ec2 + "instances/*", "ec2:InstanceType", "instances/*"},
			{"ec2:RunInstances", ec2 + "instance", "ec2:InstanceType", "type of resource"},
			{"*", "arn:aws:iam::*:users/*", "aws:username", "users/*"},
			{"ec2:StopInstances", ec2 + "volume/*", "ec2:Region", "any of its resources"},
			{"ec2:DescribeInstances", ec2 + "instance/*", "ec2:Region", "any of its resources"},
			{"ec2:RunInstances", "*", "ec2:InstanceTyp", "ec2:InstanceTyp"},
			{"ec2:RunInstances", ec2 + "volume/*", "ec2:InstanceType", "ec2:InstanceType"},
			{"ec2:CreateVpc", "*", "ec2:InstanceType", "ec2:InstanceType"},
			{"*", "*", "aws:SourceIpp", "aws:SourceIpp"},
			{"*", "*", "InstanceType", "InstanceType"},
			{"ec2:Run*", ec2 + "inst*", "EC2:instancetype", ""},
			{"ec2:*", "arn:aws:ec2:*", "aws:ResourceTag/team", ""},
			{"ec2:CreateVpnGateway", ec2 + "vpn-gateway/*", "aws:RequestTag/team", ""},
			{"*", "*", "ec2:RoleDelivery", ""},
			{"*", "*", "login.example.org:sub", ""},
			{"s3:PutObject", "arn:aws:s3:::bucket/*", "s3:x-amz-acl", ""},
			{"iam:*", "arn:aws:iam::*:user/${aws:username}", "aws:PrincipalTag/team", ""},
			{"sts:AssumeRole", "arn:aws:iam::*:role/*", "sts:ExternalId", ""},
			{"ebs:GetSnapshotBlock", ec2 + "snapshot/*", "aws:SourceIp", ""},
			{"kms:Decrypt", "arn:aws:kms:*:*:key/*", "kms:EncryptionContext:app", ""},
			{"rds:*", "arn:aws:rds:*:*:db:*", "rds:DatabaseClass", ""},
		} {
			w := s.tryAdmin("PUT", "/accounts/first/policy", servicetest.Policy(authzAllowAll, fmt.Sprintf(`"Effect": "Deny",
				"Action": %q, "Resource": %q, "Condition": {"StringLike": {%q: "x"}}`, tt.action, tt.resource, tt.key)))
			if (w.Code == http.StatusOK) != (tt.refusal == "") || !strings.Contains(w.Body.String(), tt.refusal) {
				s.t.Errorf("%v: %d %.200s", tt, w.Code, w.Body)
			}
		}
	})
}

func TestBucketPolicySeesEffectiveKey(t *testing.T) {
	inSite(t, func(s *authzSite) {
		const sse, keyID = "x-amz-server-side-encryption", "x-amz-server-side-encryption-aws-kms-key-id"
		c, key, other := s.Root, createKey(s.Root), createKey(s.Root)
		c.JSON("kms:CreateAlias", `{"AliasName": "alias/data", "TargetKeyId": "`+key+`"}`).OK()
		c.REST("s3", "PUT", "/data", "").OK()
		c.REST("s3", "PUT", "/data?encryption=", `<C><Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>aws:kms`+
			`</SSEAlgorithm><KMSMasterKeyID>alias/data</KMSMasterKeyID></ApplyServerSideEncryptionByDefault></Rule></C>`).OK()
		deny := func(operator, value string) {
			c.REST("s3", "PUT", "/data?policy=", servicetest.Policy(fmt.Sprintf(`"Effect": "Deny", "Principal": "*",
				"Action": "s3:PutObject", "Resource": "arn:aws:s3:::data/*", "Condition": {%q: {"s3:%s": %q}}`,
				operator, keyID, value))).OK()
		}
		put := func(headers ...string) *servicetest.Response {
			return c.REST("s3", "PUT", "/data/a", "text", headers...)
		}

		deny("Null", "true")
		put().OK()
		put(sse, "AES256").Fails("AccessDenied")

		deny("ArnNotEqualsIfExists", key)
		if got := put().OK().Header.Get(keyID); got != key {
			s.t.Errorf("the object has the key %s, want %s", got, key)
		}
		put(sse, "aws:kms", keyID, "alias/data").OK()
		put(sse, "aws:kms", keyID, "arn:aws:kms:test-1:"+c.Account+":alias/data").OK()
		put(sse, "aws:kms", keyID, other).Fails("AccessDenied")
		put(sse, "aws:kms").Fails("AccessDenied")
		put(sse, "AES256").Fails("AccessDenied")
		c.REST("s3", "PUT", "/data/copy", "", "X-Amz-Copy-Source", "/data/a").OK()
		upload := c.REST("s3", "POST", "/data/b?uploads=", "").OK().Field("UploadId")
		c.REST("s3", "PUT", "/data/b?partNumber=1&uploadId="+upload, "text").OK()

		deny("ArnEquals", key)
		put(sse, "aws:kms", keyID, "alias/data").Fails("AccessDenied")

		deny("StringNotEquals", "alias/data")
		put(sse, "aws:kms", keyID, "alias/data").OK()
	})
}

func TestPoliciesShowRenamedPrincipal(t *testing.T) {
	inSite(t, func(s *authzSite) {
		c, user, arn := s.Root, s.Root.AddUser("ann"), "arn:aws:iam::"+s.Root.Account+":user/ann"
		key := `{"KeyId": "` + createKey(c, arn) + `"`
		c.JSON("kms:CreateGrant", key+`, "Operations": ["Decrypt"], "GranteePrincipal": "`+arn+`"}`).OK()
		c.REST("s3", "PUT", "/data", "").OK()
		c.REST("s3", "PUT", "/data?policy=",
			servicetest.Policy(authzTrusting(arn, "s3:ListBucket")+`, "Resource": "arn:aws:s3:::data"`)).OK()
		c.Query("iam:UpdateUser", "UserName", "ann", "NewUserName", "bea").OK()
		namesake := c.AddUser("ann")

		c.REST("s3", "PUT", "/data?policy=", c.REST("s3", "GET", "/data?policy=", "").OK("user/bea").Body).OK()
		shown := c.JSON("kms:GetKeyPolicy", key+"}").OK("user/bea").Field("Policy")
		c.JSON("kms:PutKeyPolicy", key+`, "Policy": "`+shown+`"}`).OK()
		c.JSON("kms:ListGrants", key+"}").OK("user/bea")
		user.REST("s3", "GET", "/data", "").OK()
		user.JSON("kms:DescribeKey", key+"}").OK()
		namesake.REST("s3", "GET", "/data", "").Fails("AccessDenied")
		namesake.JSON("kms:DescribeKey", key+"}").Fails("AccessDeniedException")
	})
}
