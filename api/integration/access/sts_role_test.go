package access

import (
	"context"
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"eucad/api/service/servicetest"
	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/module/iam"
)

const (
	stsAllowAll   = `"Effect": "Allow", "Action": "*", "Resource": "*"`
	allowDescribe = `"Effect": "Allow", "Action": "ec2:Describe*", "Resource": "*"`
)

// trusts returns a statement that lets a principal assume a role, with more elements.
func trusts(principal string, more ...string) string {
	return strings.Join(append([]string{`"Effect": "Allow", "Action": "sts:*", "Principal": {"AWS": "` + principal + `"}`},
		more...), ", ")
}

// addRole creates a role with one statement in each of its policies, and returns its ARN.
func addRole(c *servicetest.Client, name, trust, permissions string, more ...string) string {
	arn := c.Query("iam:CreateRole", append(more, "RoleName", name,
		"AssumeRolePolicyDocument", servicetest.Policy(trust))...).OK().Field("Arn")
	c.Query("iam:PutRolePolicy", "RoleName", name, "PolicyName", "p",
		"PolicyDocument", servicetest.Policy(permissions)).OK()
	return arn
}

func assume(c *servicetest.Client, arn string, more ...string) *servicetest.Response {
	return c.Query("sts:AssumeRole", append([]string{"RoleArn", arn, "RoleSessionName", "job"}, more...)...)
}

func TestTrust(t *testing.T) {
	t.Parallel()
	s := servicetest.New(t)
	arn := addRole(s.Root, "partner", trusts(s.Other.Account, `"Condition": {"StringEquals": {"sts:ExternalId": "k9"}}`),
		allowDescribe)
	assume(s.Other, arn).Fails("AccessDenied", "no role trust policy")
	assume(s.Other, arn, "ExternalId", "k8").Fails("AccessDenied")
	assume(s.Other, arn+"x", "ExternalId", "k9").Fails("AccessDenied", "no role trust policy")
	assume(s.Root, arn, "ExternalId", "k9").Fails("AccessDenied")
	assume(s.Other.AddUser("idle"), arn, "ExternalId", "k9").Fails("AccessDenied", "no identity-based policy")
	assume(s.Other.AddUser("busy", servicetest.Policy(stsAllowAll)), arn, "ExternalId", "k9").OK()

	session := s.Other.Session(assume(s.Other, arn, "ExternalId", "k9"))
	session.Query("sts:GetCallerIdentity").OK("arn:aws:sts::" + s.Root.Account + ":assumed-role/partner/job")
	session.Query("ec2:DescribeVpcs").OK("<ownerId>" + s.Root.Account)
	session.Query("ec2:CreateVpc", "CidrBlock", "10.0.0.0/16").Fails("UnauthorizedOperation")
	for _, key := range []string{session.KeyID, s.Root.KeyID} {
		s.Other.Query("sts:GetAccessKeyInfo", "AccessKeyId", key).OK(s.Root.Account)
	}

	// Within an account, a trust policy that names the user is enough.
	ann := s.Root.AddUser("ann")
	own := addRole(s.Root, "own", trusts("arn:aws:iam::"+s.Root.Account+":user/ann"), allowDescribe)
	assume(ann, own).OK()
	s.Must(s.Write(t.Context(), func(ctx context.Context, tx store.Tx) error {
		role, _, _ := iam.FindEntityByARN(ctx, tx, own)
		role.LinkedService = "spot.amazonaws.com"
		return iam.Entities.Put(ctx, tx, role)
	}))
	assume(ann, own).Fails("AccessDenied")
}

func TestSessionEnds(t *testing.T) {
	t.Parallel()
	var ahead atomic.Int64
	s := servicetest.New(t, func(o *sim.Options) {
		o.Clock = clock.WithWall(nil, func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) })
	})
	arn := addRole(s.Root, "r", trusts(s.Root.Account), stsAllowAll)
	short, long := s.Root.Session(assume(s.Root, arn, "DurationSeconds", "900")), s.Root.Session(assume(s.Root, arn))
	short.REST("s3", http.MethodGet, "/", "").OK()
	for _, token := range []string{"", short.Token, long.Token[:len(long.Token)-4], "!"} {
		forged := *long
		forged.Token = token
		forged.Query("sts:GetCallerIdentity").Fails("InvalidClientTokenId")
	}

	ahead.Store(int64(15 * time.Minute))
	short.Query("sts:GetCallerIdentity").Fails("ExpiredToken")
	short.Query("ec2:DescribeVpcs").Fails("RequestExpired")
	short.REST("s3", http.MethodGet, "/", "").Fails("ExpiredToken")

	s.Must(s.Stop())
	s.Must(s.Start(t.Context()))
	long.Query("sts:GetCallerIdentity").OK()
	s.Root.Query("iam:DeleteRolePolicy", "RoleName", "r", "PolicyName", "p").OK()
	s.Root.Query("iam:DeleteRole", "RoleName", "r").OK()
	addRole(s.Root, "r", trusts(s.Root.Account), stsAllowAll)
	long.Query("sts:GetCallerIdentity").Fails("InvalidClientTokenId")
	long.Query("ec2:DescribeVpcs").Fails("AuthFailure")
	long.REST("s3", http.MethodGet, "/", "").Fails("InvalidAccessKeyId")
}

func TestSessionPoliciesAndLimits(t *testing.T) {
	t.Parallel()
	s := servicetest.New(t)
	arn := addRole(s.Root, "r", trusts(s.Root.Account), stsAllowAll, "MaxSessionDuration", "7200")
	for _, limit := range [][]string{
		{"Policy", servicetest.Policy(allowDescribe)},
		{"PolicyArns.member.1.arn", "arn:aws:iam::aws:policy/AmazonEC2ReadOnlyAccess"},
	} {
		session := s.Root.Session(assume(s.Root, arn, limit...))
		session.Query("ec2:DescribeVpcs").OK()
		session.Query("ec2:CreateVpc", "CidrBlock", "10.0.0.0/16").Fails("UnauthorizedOperation", "session policy")
	}
	padded := s.Root.Session(assume(s.Root, arn, "MinimumSessionTokenSize", "4096", "DurationSeconds", "7200"))
	if padded.Query("ec2:DescribeVpcs").OK(); len(padded.Token) != 4096 {
		t.Errorf("the padded token has %d bytes, want 4096", len(padded.Token))
	}

	var large []string
	random, value := rand.NewChaCha8([32]byte{}), make([]byte, 150)
	for n := 1; n <= 30; n++ {
		random.Read(value)
		large = append(large, fmt.Sprintf("Tags.member.%d.Key", n), fmt.Sprint("k", n),
			fmt.Sprintf("Tags.member.%d.Value", n), base64.StdEncoding.EncodeToString(value))
	}
	assume(s.Root, arn, large...).Fails("PackedPolicyTooLarge")
	for _, tt := range []struct{ name, value, code string }{
		{"DurationSeconds", "899", "ValidationError"},
		{"DurationSeconds", "7201", "ValidationError"},
		{"MinimumSessionTokenSize", "4097", "ValidationError"},
		{"RoleSessionName", "a/b", "ValidationError"},
		{"RoleArn", "arn:aws:iam::1:role/administrator", "ValidationError"},
		{"SourceIdentity", "aws:me", "ValidationError"},
		{"Policy", servicetest.Policy(trusts("*")), "MalformedPolicyDocument"},
		{"PolicyArns.member.1.arn", "arn:aws:iam::aws:policy/None", "MalformedPolicyDocument"},
		{"TransitiveTagKeys.member.1", "absent", "InvalidParameterValue"},
	} {
		assume(s.Root, arn, tt.name, tt.value).Fails(tt.code)
	}
}

func TestChaining(t *testing.T) {
	t.Parallel()
	s := servicetest.New(t)
	first := addRole(s.Root, "first", trusts(s.Root.Account), stsAllowAll)
	second := addRole(s.Root, "second", trusts(first), allowDescribe+`, "Condition": {
		"StringEquals": {"aws:PrincipalTag/team": "red", "aws:SourceIdentity": "ann"},
		"Null": {"aws:PrincipalTag/local": "true"}}`, "MaxSessionDuration", "7200")
	plain := addRole(s.Root, "plain", strings.Replace(trusts(first), "sts:*", "sts:AssumeRole", 1), stsAllowAll)

	session := s.Root.Session(assume(s.Root, first, "SourceIdentity", "ann", "TransitiveTagKeys.member.1", "TEAM",
		"Tags.member.1.Key", "team", "Tags.member.1.Value", "red", "Tags.member.2.Key", "local", "Tags.member.2.Value", ""))
	session.Session(assume(session, second).OK("<SourceIdentity>ann<")).Query("ec2:DescribeVpcs").OK()
	assume(session, second, "DurationSeconds", "3601").Fails("ValidationError", "role chaining")
	assume(session, second, "SourceIdentity", "bob").Fails("ValidationError")
	assume(session, second, "Tags.member.1.Key", "Team", "Tags.member.1.Value", "blue").Fails("InvalidParameterValue")
	assume(session, plain).Fails("AccessDenied", "sts:TagSession")

	session = s.Root.Session(assume(s.Root, first))
	assume(session, plain, "SourceIdentity", "ann").Fails("AccessDenied", "sts:SetSourceIdentity")
	session.Session(assume(session, second)).Query("ec2:DescribeVpcs").Fails("UnauthorizedOperation")
	session.Query("sts:GetSessionToken").Fails("AccessDenied", "session credentials")
}

// addMFA gives a user a device, and returns parameters with its current code.
func addMFA(s *servicetest.Site, user *servicetest.Client, name string) []string {
	d := iam.MFADevice{AccountID: user.Account, Name: name, Path: "/",
		UserID: user.Query("sts:GetCallerIdentity").Field("UserId")}
	var code string
	s.Must(s.Write(context.Background(), func(ctx context.Context, tx store.Tx) error {
		code = iam.MFACode(d.NewSeed(tx), tx.Now())
		return iam.MFADevices.Add(ctx, tx, d)
	}))
	return []string{"SerialNumber", d.ARN(), "TokenCode", code}
}

func TestMFA(t *testing.T) {
	t.Parallel()
	s := servicetest.New(t)
	arn := addRole(s.Root, "r", trusts(s.Root.Account, `"Condition": {"Bool": {"aws:MultiFactorAuthPresent": "true"}}`),
		stsAllowAll)
	ann, bob := s.Root.AddUser("ann", servicetest.Policy(stsAllowAll)),
		s.Root.AddUser("bob", servicetest.Policy(stsAllowAll))
	code := addMFA(s, ann, "phone")
	assume(ann, arn).Fails("AccessDenied", "trust policy")
	assume(ann, arn, code[:2]...).Fails("AccessDenied", "MultiFactorAuthentication")
	assume(bob, arn, code...).Fails("AccessDenied", "MultiFactorAuthentication")
	assume(ann, arn, code...).OK()
	assume(ann, arn, code...).Fails("AccessDenied", "MultiFactorAuthentication")

	without := bob.Session(bob.Query("sts:GetSessionToken"))
	without.Query("sts:GetCallerIdentity").OK("user/bob")
	without.Query("ec2:DescribeVpcs").OK()
	without.Query("iam:ListAccountAliases").Fails("AccessDenied")
	assume(without, arn).Fails("AccessDenied")
	with := bob.Session(bob.Query("sts:GetSessionToken", addMFA(s, bob, "token")...))
	with.Query("iam:ListAccountAliases").OK()
	assume(with, arn).OK()
}

func TestFederation(t *testing.T) {
	t.Parallel()
	s := servicetest.New(t)
	s.Root.AddUser("idle").Query("sts:GetFederationToken", "Name", "guest").Fails("AccessDenied")
	broker := s.Root.AddUser("broker",
		servicetest.Policy(allowDescribe, `"Effect": "Allow", "Action": ["sts:*", "iam:*"], "Resource": "*"`))
	for _, c := range []*servicetest.Client{broker, s.Root} {
		c.Session(c.Query("sts:GetFederationToken", "Name", "guest")).Query("ec2:DescribeVpcs").Fails("UnauthorizedOperation")
	}
	guest := broker.Session(
		broker.Query("sts:GetFederationToken", "Name", "guest", "Policy", servicetest.Policy(stsAllowAll)))
	guest.Query("sts:GetCallerIdentity").OK(":federated-user/guest<")
	guest.Query("ec2:DescribeVpcs").OK()
	guest.Query("ec2:CreateVpc", "CidrBlock", "10.0.0.0/16").Fails("UnauthorizedOperation")
	guest.Query("iam:ListAccountAliases").Fails("AccessDenied")
	assume(guest, addRole(s.Root, "r", trusts(s.Root.Account), stsAllowAll)).Fails("AccessDenied")
}
