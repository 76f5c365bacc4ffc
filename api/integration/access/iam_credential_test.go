package access

import (
	"bytes"
	"encoding/base32"
	"encoding/base64"
	"encoding/csv"
	"fmt"
	"image/png"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"eucad/api/service/servicetest"
	"eucad/roles/sim"
	"eucad/store/base/clock"
	"eucad/store/module/iam"
)

// allowOnSelf allows actions on the calling user only.
func allowOnSelf(actions string) string {
	return servicetest.Policy(`"Effect": "Allow", "Action": "` + actions + `",
		"Resource": "arn:aws:iam::*:user/${aws:username}"`)
}

// newStoppedSite returns a site whose wall clock moves only by advance, which returns the new time.
func newStoppedSite(t *testing.T) (s *servicetest.Site, advance func(time.Duration) time.Time) {
	start, passed := time.Now(), new(atomic.Int64)
	advance = func(d time.Duration) time.Time { return start.Add(time.Duration(passed.Add(int64(d)))) }
	return servicetest.New(t, func(o *sim.Options) {
		o.Clock = clock.WithWall(nil, func() time.Time { return advance(0) })
	}), advance
}

func blobField(t *testing.T, r *servicetest.Response, name string) []byte {
	t.Helper()
	b, err := base64.StdEncoding.DecodeString(r.OK().Field(name))
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestAccessKeys(t *testing.T) {
	t.Parallel()
	s := servicetest.New(t)
	bob, eve := s.Root.AddUser("bob", allowOnSelf("iam:*AccessKey*")), s.Root.AddUser("eve")
	second := bob.Session(bob.Query("iam:CreateAccessKey").OK("<UserName>bob<", "<Status>Active<"))
	second.Query("iam:CreateAccessKey").Fails("LimitExceeded")
	marker := second.Query("iam:ListAccessKeys", "MaxItems", "1").OK(min(bob.KeyID, second.KeyID)).Field("Marker")
	second.Query("iam:ListAccessKeys", "Marker", marker).OK(max(bob.KeyID, second.KeyID), "<IsTruncated>false<")
	bob.Query("iam:GetAccessKeyLastUsed", "AccessKeyId", second.KeyID).OK("<UserName>bob<", "<ServiceName>N/A<")

	bob.Query("iam:CreateAccessKey", "UserName", "eve").Fails("AccessDenied")
	for _, key := range []string{eve.KeyID, s.Root.KeyID, s.Other.KeyID, "AKIAIOSFODNN7EXAMPLE"} {
		bob.Query("iam:DeleteAccessKey", "AccessKeyId", key).Fails("NoSuchEntity")
		bob.Query("iam:GetAccessKeyLastUsed", "AccessKeyId", key).Fails("AccessDenied", ":user/* because")
	}
	s.Other.Query("iam:DeleteAccessKey", "AccessKeyId", s.Root.KeyID).Fails("NoSuchEntity")
	s.Other.Query("iam:GetAccessKeyLastUsed", "AccessKeyId", bob.KeyID).Fails("NoSuchEntity")

	bob.Query("iam:UpdateAccessKey", "AccessKeyId", second.KeyID, "Status", "Off").Fails("ValidationError")
	bob.Query("iam:UpdateAccessKey", "AccessKeyId", second.KeyID, "Status", "Inactive").OK()
	second.Query("iam:ListAccessKeys").Fails("InvalidClientTokenId")
	bob.Query("iam:DeleteAccessKey", "AccessKeyId", bob.KeyID).OK()
	bob.Query("iam:ListAccessKeys").Fails("InvalidClientTokenId")

	root := s.Root.Session(s.Root.Query("iam:CreateAccessKey"))
	root.Query("sts:GetCallerIdentity").OK(":root<")
	for _, list := range []string{"SSHPublicKeys", "SigningCertificates", "ServiceSpecificCredentials"} {
		root.Query("iam:List"+list, "UserName", "bob").OK()
		root.Query("iam:List"+list, "UserName", "nobody").Fails("NoSuchEntity")
	}
}

func TestRoleSessionHasNoKeysAndCountsAsItsRole(t *testing.T) {
	t.Parallel()
	s := servicetest.New(t)
	all := servicetest.Policy(`"Effect": "Allow", "Action": "*", "Resource": "*"`)
	bob := s.Root.AddUser("bob", all)
	role := s.Root.Query("iam:CreateRole", "RoleName", "r", "AssumeRolePolicyDocument", servicetest.Policy(
		`"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": "`+bob.Account+`"}`)).OK().Field("Arn")
	s.Root.Query("iam:PutRolePolicy", "RoleName", "r", "PolicyName", "p", "PolicyDocument", all).OK()
	session := bob.Session(bob.Query("sts:AssumeRole", "RoleArn", role, "RoleSessionName", "test"))
	session.Query("iam:CreateAccessKey").Fails("ValidationError", "non-User credentials")
	session.Query("iam:ChangePassword", "OldPassword", "a", "NewPassword", "b").Fails("InvalidUserType")

	s.Must(s.Stop()) // which stores the uses
	s.Must(s.Start(t.Context()))
	s.Root.Query("iam:GetRole", "RoleName", "r").OK("<LastUsedDate>")
	s.Root.Query("iam:GetAccessKeyLastUsed", "AccessKeyId", bob.KeyID).OK("<ServiceName>sts<", "<Region>test-1<")
}

func TestLoginProfile(t *testing.T) {
	// Not parallel: under the race detector, other tests would time out waiting for its password hashes.
	s := servicetest.New(t)
	root := s.Root
	root.Query("iam:CreateUser", "UserName", "bob").OK()
	root.Query("iam:GetLoginProfile", "UserName", "bob").Fails("NoSuchEntity")
	root.Query("iam:GetAccountPasswordPolicy").Fails("NoSuchEntity")
	for password, code := range map[string]string{"Sh0rt": "PasswordPolicyViolation",
		"onlytwoclasses1": "PasswordPolicyViolation", "Not-Latin-€": "ValidationError"} {
		r := root.Query("iam:CreateLoginProfile", "UserName", "bob", "Password", password).Fails(code)
		if strings.Contains(r.Body, password) {
			t.Errorf("the error repeats the password: %s", r.Body)
		}
	}
	root.Query("iam:CreateLoginProfile", "UserName", "bob", "Password", "Three-classes").OK("Required>false<")
	root.Query("iam:CreateLoginProfile", "UserName", "bob", "Password", "Three-classes").Fails("EntityAlreadyExists")
	root.Query("iam:UpdateLoginProfile", "UserName", "bob", "PasswordResetRequired", "true").OK()
	root.Query("iam:GetLoginProfile", "UserName", "bob").OK("Required>true<")

	root.Query("iam:UpdateAccountPasswordPolicy", "MinimumPasswordLength", "5").Fails("ValidationError")
	root.Query("iam:UpdateAccountPasswordPolicy", "RequireNumbers", "true", "PasswordReusePrevention", "2").OK()
	root.Query("iam:GetAccountPasswordPolicy").OK("<MinimumPasswordLength>6<", "<RequireNumbers>true<")
	root.Query("iam:UpdateLoginProfile", "UserName", "bob", "Password", "letters").
		Fails("PasswordPolicyViolation", "number")
	root.Query("iam:UpdateAccountPasswordPolicy", "PasswordReusePrevention", "2").OK()
	root.Query("iam:UpdateLoginProfile", "UserName", "bob", "Password", "letters").OK()
	root.Query("iam:UpdateLoginProfile", "UserName", "bob", "Password", "Three-classes").
		Fails("PasswordPolicyViolation", "last 2")

	root.Query("iam:DeleteUser", "UserName", "bob").Fails("DeleteConflict", "login profile")
	root.Query("iam:DeleteLoginProfile", "UserName", "bob").OK()
	root.Query("iam:DeleteUser", "UserName", "bob").OK()
	root.Query("iam:DeleteAccountPasswordPolicy").OK()
	root.Query("iam:DeleteAccountPasswordPolicy").Fails("NoSuchEntity")
}

func TestChangePassword(t *testing.T) {
	// Not parallel: under the race detector, other tests would time out waiting for its password hashes.
	s, advance := newStoppedSite(t)
	bob := s.Root.AddUser("bob")
	eve := s.Root.AddUser("eve", servicetest.Policy(`"Effect": "Deny", "Action": "iam:*", "Resource": "*"`))
	change := func(c *servicetest.Client, old string) *servicetest.Response {
		return c.Query("iam:ChangePassword", "OldPassword", old, "NewPassword", "Second-one")
	}
	s.Root.Query("iam:CreateLoginProfile", "UserName", "bob", "Password", "First-one",
		"PasswordResetRequired", "true").OK()
	change(bob, "First-one").Fails("AccessDenied", "iam:ChangePassword")
	s.Root.Query("iam:UpdateAccountPasswordPolicy", "AllowUsersToChangePassword", "true", "MaxPasswordAge", "1",
		"HardExpiry", "true").OK()
	change(eve, "First-one").Fails("AccessDenied", "explicit deny")
	change(bob, "Wrong-one").Fails("AccessDenied", "old password")
	change(bob, "First-one").OK()
	s.Root.Query("iam:GetLoginProfile", "UserName", "bob").OK("Required>false<")
	advance(25 * time.Hour)
	change(bob, "Second-one").Fails("PasswordPolicyViolation", "expired")
}

func TestMFACodeOfRFC6238(t *testing.T) {
	if got := iam.MFACode([]byte("12345678901234567890"), time.Unix(1111111109, 0)); got != "081804" {
		t.Errorf("code = %s, want 081804", got)
	}
}

func TestVirtualMFADevice(t *testing.T) {
	t.Parallel()
	s, advance := newStoppedSite(t)
	root, bob, eve := s.Root, s.Root.AddUser("bob"), s.Root.AddUser("eve", allowOnSelf("iam:*"))
	r := root.Query("iam:CreateVirtualMFADevice", "VirtualMFADeviceName", "phone", "Path", "/staff/",
		"Tags.member.1.Key", "a", "Tags.member.1.Value", "b")
	serial := r.OK(":mfa/staff/phone<").Field("SerialNumber")
	seed, err := base32.StdEncoding.DecodeString(string(blobField(t, r, "Base32StringSeed")))
	s.Must(err)
	_, err = png.Decode(bytes.NewReader(blobField(t, r, "QRCodePNG")))
	s.Must(err)
	code := func(ahead time.Duration) string { return iam.MFACode(seed, advance(0).Add(ahead)) }
	synchronize := func(c *servicetest.Client, action, user string, first, second time.Duration) *servicetest.Response {
		return c.Query(action, "UserName", user, "SerialNumber", serial, "AuthenticationCode1", code(first),
			"AuthenticationCode2", code(second))
	}
	signIn := func(code string) *servicetest.Response {
		return bob.Query("sts:GetSessionToken", "SerialNumber", serial, "TokenCode", code)
	}
	const step = 30 * time.Second
	signIn(code(0)).Fails("AccessDenied")
	synchronize(root, "iam:EnableMFADevice", "bob", 0, -step).Fails("InvalidAuthenticationCode")
	synchronize(root, "iam:EnableMFADevice", "bob", -step, 0).OK()
	synchronize(eve, "iam:EnableMFADevice", "eve", step, 2*step).Fails("EntityAlreadyExists")
	eve.Query("iam:DeactivateMFADevice", "SerialNumber", serial).Fails("NoSuchEntity")
	s.Other.Query("iam:ListMFADeviceTags", "SerialNumber", serial).Fails("NoSuchEntity")

	signIn(code(0)).Fails("AccessDenied") // it was used to enable the device
	advance(step)
	signIn(code(0)).OK()
	for range 5 {
		signIn(code(0)).Fails("AccessDenied")
	}
	advance(step)
	signIn(code(0)).Fails("AccessDenied") // locked
	advance(3 * time.Minute)
	signIn(code(0)).OK()
	synchronize(root, "iam:ResyncMFADevice", "bob", 9*step, 10*step).OK()
	advance(step)
	signIn(code(10 * step)).OK()

	root.Query("iam:ListMFADevices", "UserName", "bob").OK(serial)
	root.Query("iam:ListVirtualMFADevices", "AssignmentStatus", "Assigned").OK(serial, "<UserName>bob<")
	root.Query("iam:ListVirtualMFADevices", "AssignmentStatus", "Unassigned").OK("<VirtualMFADevices/>")
	root.Query("iam:GetAccountSummary").OK("<key>MFADevicesInUse</key><value>1<")
	root.Query("iam:ListMFADeviceTags", "SerialNumber", serial).OK("<Key>a<")
	root.Query("iam:DeleteAccessKey", "UserName", "bob", "AccessKeyId", bob.KeyID).OK()
	root.Query("iam:DeleteUser", "UserName", "bob").Fails("DeleteConflict", "MFA")
	root.Query("iam:DeleteVirtualMFADevice", "SerialNumber", serial).Fails("DeleteConflict")
	root.Query("iam:DeactivateMFADevice", "UserName", "bob", "SerialNumber", serial).OK()
	root.Query("iam:ListMFADevices").OK("<MFADevices/>")
	root.Query("iam:DeleteVirtualMFADevice", "SerialNumber", serial).OK()
}

func TestCredentialReport(t *testing.T) {
	t.Parallel()
	s, advance := newStoppedSite(t)
	s.Root.AddUser("a,b")
	s.Other.AddUser("foreign")
	s.Root.Query("iam:GetCredentialReport").Fails("ReportNotPresent")
	s.Root.Query("iam:GenerateCredentialReport").OK("COMPLETE")
	rows, err := csv.NewReader(bytes.NewReader(blobField(t, s.Root.Query("iam:GetCredentialReport"), "Content"))).ReadAll()
	s.Must(err)
	want := fmt.Sprintf("[a,b arn:aws:iam::%s:user/a,b %s false N/A N/A N/A false true %[2]s N/A N/A N/A "+
		"false N/A N/A N/A N/A false N/A false N/A]", s.Root.Account, advance(0).UTC().Format("2006-01-02T15:04:05+00:00"))
	if len(rows) != 3 || rows[1][0] != "<root_account>" || fmt.Sprint(rows[2]) != want {
		t.Errorf("report = %v\nwant a header, the root user and %s", rows, want)
	}
	advance(5 * time.Hour)
	s.Root.Query("iam:GetCredentialReport").Fails("ReportExpired")
}

func TestOIDCProvider(t *testing.T) {
	t.Parallel()
	s := servicetest.New(t)
	root, thumbprint := s.Root, strings.Repeat("aB", 20)
	for _, url := range []string{"http://id.example", "https://", "https://id.example?a", "https://me@id.example"} {
		root.Query("iam:CreateOpenIDConnectProvider", "Url", url).Fails("InvalidInput")
	}
	create := []string{"Url", "https://id.example/realm", "ClientIDList.member.1", "one"}
	arn := root.Query("iam:CreateOpenIDConnectProvider", create...).OK(":oidc-provider/id.example/realm<").
		Field("OpenIDConnectProviderArn")
	root.Query("iam:CreateOpenIDConnectProvider", create...).Fails("EntityAlreadyExists")
	call := func(c *servicetest.Client, action string, more ...string) *servicetest.Response {
		return c.Query("iam:"+action, append(more, "OpenIDConnectProviderArn", arn)...)
	}
	for range 2 {
		call(root, "AddClientIDToOpenIDConnectProvider", "ClientID", "two").OK()
		call(root, "RemoveClientIDFromOpenIDConnectProvider", "ClientID", "one").OK()
	}
	call(root, "UpdateOpenIDConnectProviderThumbprint", "ThumbprintList.member.1", "short").Fails("ValidationError")
	call(root, "UpdateOpenIDConnectProviderThumbprint", "ThumbprintList.member.1", thumbprint).OK()
	call(root, "TagOpenIDConnectProvider", "Tags.member.1.Key", "team", "Tags.member.1.Value", "red").OK()
	red := root.AddUser("red", servicetest.Policy(`"Effect": "Allow", "Action": "iam:*", "Resource": "*",
		"Condition": {"StringEquals": {"aws:ResourceTag/team": "red"}}`))
	call(red, "GetOpenIDConnectProvider").OK("<Url>id.example/realm<", thumbprint,
		"<ClientIDList><member>two</member></ClientIDList>")
	call(red, "ListOpenIDConnectProviderTags").OK("<Value>red<")
	call(red, "UntagOpenIDConnectProvider", "TagKeys.member.1", "team").OK()
	call(red, "DeleteOpenIDConnectProvider").Fails("AccessDenied")
	call(s.Other, "DeleteOpenIDConnectProvider").Fails("NoSuchEntity")
	root.Query("iam:ListOpenIDConnectProviders").OK(arn)
	call(root, "DeleteOpenIDConnectProvider").OK()
	call(root, "GetOpenIDConnectProvider").Fails("NoSuchEntity")
}

func TestCredentialReportHasNoFormulas(t *testing.T) {
	t.Parallel()
	s := servicetest.New(t)
	s.Root.Query("iam:CreateUser", "UserName", "=1+1").OK()
	s.Root.Query("iam:GenerateCredentialReport").OK()
	if got := blobField(t, s.Root.Query("iam:GetCredentialReport"), "Content"); !bytes.Contains(got, []byte("\n'=1+1,")) {
		t.Errorf("%s", got)
	}
}
