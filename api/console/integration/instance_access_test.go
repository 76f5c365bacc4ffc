package integration

import (
	"net/http"
	"path"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"

	"eucad/api/console/consoletest"
	"eucad/api/service/servicetest"
)

func TestLaunchCreatesAccess(t *testing.T) {
	t.Parallel()
	s := newSite(t).addImage(t)
	b := s.Login(s.Root)
	sshGroups := func(want int) {
		t.Helper()
		if got := strings.Count(s.Root.Query("ec2:DescribeSecurityGroups").OK().Body, "ssh-access-"); got != want {
			t.Fatalf("there are %d groups for SSH, want %d", got, want)
		}
	}
	s.Root.Query("ec2:CreateKeyPair", "KeyName", "theirs", "KeyType", "ed25519").OK()
	const keyName = "Name of the new key pair"
	p := b.Get("/instances/launch").Lacks("--key-name theirs", "no way to log in").Fill("Name", "web").
		Fill(keyName, "theirs").Press("Launch").Refused(keyName, "already exists").Fill(keyName, "mine").
		Fill("My address", "home").Press("Launch").Refused("My address", "not an address").Fill("My address", "192.0.2.1").
		Fill("Root volume size in GiB", "1").Press("Launch").Refused("Root volume size in GiB", "smaller")
	s.Root.Query("ec2:DescribeKeyPairs", "KeyName.1", "mine").Fails("InvalidKeyPair.NotFound")
	sshGroups(0)

	p = p.Fill("Root volume size in GiB", "").Press("Launch")
	pem := strings.Split(p.Text("code"), "-----")
	pem[2] = strings.ReplaceAll(pem[2], " ", "\n")
	key, err := ssh.ParsePrivateKey([]byte(strings.Join(pem, "-----")))
	s.Must(err)
	s.Root.Query("ec2:DescribeKeyPairs", "KeyName.1", "mine", "IncludePublicKey", "true").
		OK(strings.TrimSpace(string(ssh.MarshalAuthorizedKey(key.PublicKey()))))
	s.await(path.Base(p.Click("Continue").URL), "running").OK(">web<", ">mine<", ">default<", ">ssh-access-")
	group := s.Root.Query("ec2:DescribeSecurityGroups", "Filter.1.Name", "group-name", "Filter.1.Value.1", "ssh-*").
		OK("192.0.2.1/32", "<toPort>22<")
	if strings.Contains(group.Body, "0.0.0.0/0") {
		t.Errorf("the group allows more than SSH: %s", group.Body)
	}

	s.Login(s.Root).Get("/instances/launch").Lacks("--key-name mine")
	b.Get("/instances/launch").Has("--key-name mine").Press("Launch").Has("Launched i-")
	sshGroups(1)
	s.Root.Query("ec2:AuthorizeSecurityGroupIngress", "GroupId", group.Field("groupId"), "IpProtocol", "-1",
		"CidrIp", "0.0.0.0/0").OK()
	for range 2 {
		b.Get("/instances/launch").Fill("My address", "2001:db8::1, 192.0.2.1").Press("Launch").Has("Launched i-")
	}
	sshGroups(2)
	b.Get("/instances/launch").Press("Launch").Has("Launched i-")
	sshGroups(3) // the first has been widened
}

func TestLaunchWarnsOfNoAccess(t *testing.T) {
	t.Parallel()
	s := newSite(t).addImage(t)
	b := s.Login(s.Root)
	form := func() *consoletest.Page { return b.Get("/instances/launch") }
	form().Fill("Key pair", "None").Changed().Has("no way to log in", "no key pair").
		Fill("Serial console password", "open sesame").Changed().Has("only on the serial console")
	form().Fill("Public IP address", "No").Changed().Has("no public address")
	form().Fill("My address", "2001:db8::1").Changed().Has("only over IPv6")
	p := form().Check("Allow SSH from my address", false).Changed().Has("None of its security groups")
	s.Root.Query("ec2:AuthorizeSecurityGroupIngress", "GroupName", "default", "IpProtocol", "tcp", "FromPort", "0",
		"ToPort", "100", "CidrIp", "192.0.2.0/24").OK()
	p.Changed().Lacks("no way to log in")
}

func TestMyAddress(t *testing.T) {
	t.Parallel()
	s := newSite(t).addImage(t)
	b := s.Login(s.Root)
	for _, tt := range []struct{ name, address, forwarded, want string }{
		{"IPv4", "[::ffff:192.0.2.7]:1", "", `value="192.0.2.7/32"`},
		{"IPv6", "[2001:db8::7]:1", "", `value="2001:db8::7/128"`},
		{"loopback", "[::1]:1", "", `value="100.127.0.0/16`},
		{"trusted proxy", "192.0.2.7:1", "192.0.2.8, 192.0.2.7:80", `value="192.0.2.7/32"`},
		{"untrusted proxy", "127.0.0.1:1", "192.0.2.7", "A proxy hides your address"},
	} {
		b.Address = tt.address
		w := b.Send(http.MethodGet, "/instances/launch", nil, "X-Forwarded-For", tt.forwarded)
		if !strings.Contains(w.Body.String(), tt.want) {
			t.Errorf("%s: the form lacks %s", tt.name, tt.want)
		}
	}
}

func TestInstanceRoleAndClone(t *testing.T) {
	t.Parallel()
	s := newSite(t, "test-1b").addImage(t)
	for _, name := range []string{"reader", "writer"} {
		s.Root.Query("iam:CreateRole", "RoleName", name, "AssumeRolePolicyDocument", servicetest.Policy(
			`"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"Service": "ec2.amazonaws.com"}`)).OK()
		s.Root.Query("iam:CreateInstanceProfile", "InstanceProfileName", name).OK()
		s.Root.Query("iam:AddRoleToInstanceProfile", "InstanceProfileName", name, "RoleName", name).OK()
	}
	id := s.run(s.Root, 1, "web", "UserData", "aGVsbG8=", "Placement.AvailabilityZone", "test-1b")
	s.await(id, "running")
	p := s.Login(s.Root).Get("/instances/"+id).Has("vCPUs 1", "Memory 512 MiB", "hello").
		Click("Attach role").Fill("Instance profile", "reader").Press("Save").Has("Instance profile reader").
		Click("Change role").Fill("Instance profile", "writer").Press("Save").Has("Instance profile writer")
	clone := p.Click("Launch more like this").Press("Launch").Click("Continue").Has("hello")
	s.await(path.Base(clone.URL), "running").OK(">web<", "t2.nano", "test-1b", "/writer<")
	p.Click("Change role").Fill("Instance profile", "None").Press("Save").Has("Detached").Lacks("writer")
}
