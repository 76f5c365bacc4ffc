package access

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"

	"eucad/api/connect"
	"eucad/api/service/servicetest"
	"eucad/roles/config"
	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/cloud"
)

var mayConnect = servicetest.Policy(`"Effect": "Allow", "Action": "` + connect.Action + `", "Resource": "*"`)

// connectSite is a simulated cloud with an SSH server, and a user's key.
type connectSite struct {
	*servicetest.Site
	t   *testing.T
	dir string
	key ssh.Signer
}

func newConnectSite(t *testing.T) *connectSite {
	t.Parallel()
	s := &connectSite{t: t, key: newKey(t)}
	s.Site = servicetest.New(t, func(o *sim.Options) {
		o.Listen, o.Config.Listen, o.Config.SerialSSH, s.dir = true, "127.0.0.1:0", "127.0.0.1:0", o.Config.Dir
	})
	_, err := s.AddHosts(t.Context(), sim.HostOptions{Node: sim.Node("node", "test-1a",
		cloud.Capacity{CPUs: 64, MemoryMiB: 65536, DiskGiB: 1000}, config.Default().Overcommit)})
	s.Must(err)
	return s
}

func newKey(t testing.TB) ssh.Signer {
	_, private, _ := ed25519.GenerateKey(rand.Reader)
	key, err := ssh.NewSignerFromKey(private)
	if err != nil {
		t.Fatal(err)
	}
	return key
}

// launch turns on serial console access for an account, and returns n running instances.
func (s *connectSite) launch(root *servicetest.Client, n int) (ids []string) {
	root.Query("ec2:EnableSerialConsoleAccess").OK()
	image, _, err := s.AddImage(s.t.Context(), root.Account, "image", 1)
	s.Must(err)
	body := root.Query("ec2:RunInstances", "ImageId", image.ID, "InstanceType", "t2.nano",
		"MinCount", fmt.Sprint(n), "MaxCount", fmt.Sprint(n)).OK().Body
	for _, part := range strings.Split(body, "<instanceId>")[1:] {
		id, _, _ := strings.Cut(part, "<")
		ids = append(ids, id)
	}
	for {
		changed := s.FrontEnd().DB().Changed()
		if strings.Count(root.Query("ec2:DescribeInstances").OK().Body, "<name>running<") == n {
			return ids
		}
		<-changed
	}
}

func (s *connectSite) push(c *servicetest.Client, instance string) *servicetest.Response {
	body, _ := json.Marshal(map[string]string{"InstanceId": instance,
		"SSHPublicKey": string(ssh.MarshalAuthorizedKey(s.key.PublicKey()))})
	return c.JSON(connect.Action, string(body))
}

func (s *connectSite) dial(user string, key ssh.Signer) (*ssh.Client, error) {
	address, hostKey := s.FrontEnd().SerialSSH()
	c, err := ssh.Dial("tcp", address.String(), &ssh.ClientConfig{User: user,
		Auth: []ssh.AuthMethod{ssh.PublicKeys(key)}, HostKeyCallback: ssh.FixedHostKey(hostKey)})
	if err == nil {
		s.t.Cleanup(func() { c.Close() })
	}
	return c, err
}

// A terminal is an open serial console.
type terminal struct {
	t        *testing.T
	client   *ssh.Client
	session  *ssh.Session
	in       io.Writer
	out      io.Reader
	messages bytes.Buffer
}

// shell logs in with a key that has been pushed.
func (s *connectSite) shell(instance string) *terminal {
	s.t.Helper()
	c, err := s.dial(instance+".port0", s.key)
	s.Must(err)
	session, err := c.NewSession()
	s.Must(err)
	term := &terminal{t: s.t, client: c, session: session}
	term.in, _ = session.StdinPipe()
	term.out, _ = session.StdoutPipe()
	session.Stderr = &term.messages
	s.Must(session.RequestPty("xterm", 24, 80, nil))
	s.Must(session.Shell())
	return term
}

func (s *connectSite) open(c *servicetest.Client, instance string) *terminal {
	s.t.Helper()
	s.push(c, instance).OK()
	term := s.shell(instance)
	term.expect("# ")
	return term
}

func (term *terminal) expect(text string) {
	term.t.Helper()
	var got []byte
	for buf := make([]byte, 1); !bytes.Contains(got, []byte(text)); got = append(got, buf[0]) {
		if _, err := io.ReadFull(term.out, buf); err != nil {
			term.session.Wait()
			term.t.Fatalf("read %q, then %v (%s); want %q", got, err, &term.messages, text)
		}
	}
}

func (term *terminal) endsWith(message string) {
	term.t.Helper()
	if err := term.session.Wait(); err == nil || !strings.Contains(term.messages.String(), message) {
		term.t.Errorf("the session ended with %v and %q, want a failure and %q", err, &term.messages, message)
	}
	term.client.Close()
}

func TestSendKey(t *testing.T) {
	s := newConnectSite(t)
	id := s.launch(s.Root, 1)[0]
	s.push(s.Root, id).OK(`"Success":true`, `"RequestId":"`)
	s.push(s.Root, "i-0123456789abcdef0").Fails("EC2InstanceNotFoundException")
	s.push(s.Root, "vol-1").Fails("InvalidArgsException", "instanceId")
	s.Root.JSON(connect.Action, `{"InstanceId": "`+id+`", "SerialPort": 1, "SSHPublicKey": "`+
		strings.Repeat("a", 80)+`"}`).Fails("InvalidArgsException", "serialPort")
	s.Root.JSON(connect.Action, `{"InstanceId": "`+id+`"}`).Fails("InvalidArgsException", "sSHPublicKey")
	s.push(s.Other, id).Fails("SerialConsoleAccessDisabledException")
	s.Other.Query("ec2:EnableSerialConsoleAccess").OK()
	s.push(s.Other, id).Fails("EC2InstanceNotFoundException")

	blue := s.Root.AddUser("blue", servicetest.Policy(`"Effect": "Allow", "Action": "`+connect.Action+`",
		"Resource": "arn:aws:ec2:test-1:`+s.Root.Account+`:instance/`+id+`",
		"Condition": {"StringEquals": {"ec2:ResourceTag/team": "blue", "aws:ResourceTag/team": "blue"}}`))
	s.push(blue, id).Fails("AccessDeniedException", connect.Action)
	s.Root.Query("ec2:CreateTags", "ResourceId.1", id, "Tag.1.Key", "team", "Tag.1.Value", "blue").OK()
	s.push(blue, id).OK()

	s.Root.Query("ec2:StopInstances", "InstanceId.1", id).OK()
	s.push(s.Root, id).Fails("EC2InstanceStateInvalidException")
}

func TestSSH(t *testing.T) {
	s := newConnectSite(t)
	ids := s.launch(s.Root, 2)
	id := ids[0]
	first := s.open(s.Root.AddUser("ann", mayConnect), id)
	io.WriteString(first.in, "echo one   two\r")
	first.expect("\r\none two\r\n")

	for user, key := range map[string]ssh.Signer{id + ".port0": newKey(t), ids[1] + ".port0": s.key,
		id + ".port1": s.key, id: s.key} {
		if _, err := s.dial(user, key); err == nil {
			t.Errorf("%s logged in with a key that was not pushed for it", user)
		}
	}

	c, err := s.dial(id+".port0", s.key)
	s.Must(err)
	address, hostKey := s.FrontEnd().SerialSSH()
	session, err := c.NewSession()
	s.Must(err)
	_, second := c.NewSession()
	_, forward := c.Dial("tcp", address.String())
	_, listen := c.Listen("tcp", "127.0.0.1:0")
	for what, err := range map[string]error{"a second session": second, "forwarding": forward, "listening": listen,
		"exec": session.Start("true"), "a subsystem": session.RequestSubsystem("sftp")} {
		if err == nil {
			t.Errorf("%s was allowed", what)
		}
	}

	next := s.shell(id)
	first.endsWith("Another connection has taken over.")
	next.expect("# ")
	s.Root.Query("ec2:StopInstances", "InstanceId.1", id).OK()
	next.endsWith("The instance has stopped")

	last := s.open(s.Root, ids[1])
	stopped := make(chan error)
	go func() { stopped <- s.Stop() }()
	last.endsWith("The front end is restarting.")
	s.Must(<-stopped)
	s.Must(s.Start(t.Context()))
	if _, now := s.FrontEnd().SerialSSH(); !bytes.Equal(now.Marshal(), hostKey.Marshal()) {
		t.Error("the host key changed with a restart")
	}

	var trail []byte
	files, _ := filepath.Glob(filepath.Join(s.dir, "audit", "*"))
	for _, name := range files {
		b, err := os.ReadFile(name)
		s.Must(err)
		trail = append(trail, b...)
	}
	for _, name := range []string{"SendSerialConsoleSSHPublicKey", "StartSerialConsoleSession",
		"EndSerialConsoleSession"} {
		found := false
		for line := range strings.Lines(string(trail)) {
			found = found || strings.Contains(line, `"eventName":"`+name) && strings.Contains(line, `"userName":"ann"`) &&
				strings.Contains(line, `"InstanceId":"`+id)
		}
		if !found {
			t.Errorf("the audit trail has no %s of ann on %s", name, id)
		}
	}
}

func TestRevocation(t *testing.T) {
	s := newConnectSite(t)
	ids := s.launch(s.Root, 4)
	keyless, demoted := s.Root.AddUser("keyless", mayConnect), s.Root.AddUser("demoted", mayConnect)
	gone := s.Root.AddUser("gone", mayConnect)
	account, err := s.AddAccount(t.Context(), "third")
	s.Must(err)
	third := servicetest.RootOf(t, s.Cloud, account)
	stays := s.open(s.Root, ids[0])
	ends := map[*terminal]string{
		s.open(keyless, ids[1]): "revoked",
		s.open(demoted, ids[2]): "not authorized",
		s.open(gone.Session(gone.Query("sts:GetSessionToken")), ids[3]): "", // it loses its policy first
		s.open(s.Other, s.launch(s.Other, 1)[0]):                        "turned off",
		s.open(third, s.launch(third, 1)[0]):                            "suspended",
	}

	s.Root.Query("iam:DeleteAccessKey", "UserName", "keyless", "AccessKeyId", keyless.KeyID).OK()
	s.Root.Query("iam:DeleteUserPolicy", "UserName", "demoted", "PolicyName", "policy1").OK()
	s.Other.Query("ec2:DisableSerialConsoleAccess").OK()
	s.Must(s.Write(t.Context(), func(ctx context.Context, tx store.Tx) error {
		a, _, err := store.Accounts.Find(ctx, tx, account)
		if err != nil {
			return err
		}
		a.Suspended = true
		return store.Accounts.Put(ctx, tx, a)
	}))
	s.Root.Query("iam:DeleteAccessKey", "UserName", "gone", "AccessKeyId", gone.KeyID).OK()
	s.Root.Query("iam:DeleteUserPolicy", "UserName", "gone", "PolicyName", "policy1").OK()
	s.Root.Query("iam:DeleteUser", "UserName", "gone").OK()
	for term, message := range ends {
		term.endsWith(message)
	}
	s.shell(ids[1]).endsWith("revoked") // its key is still within the minute
	s.shell(ids[3]).endsWith("revoked")
	io.WriteString(stays.in, "hostname\r")
	stays.expect("\n" + ids[0])
}

func TestRevokedSessionLosesConsole(t *testing.T) {
	s := newConnectSite(t)
	term := s.open(s.Root.Session(s.Root.Query("sts:GetSessionToken")), s.launch(s.Root, 1)[0])
	s.Must(s.Write(t.Context(), func(ctx context.Context, tx store.Tx) error {
		a, _, err := store.Accounts.Find(ctx, tx, s.Root.Account)
		if err != nil {
			return err
		}
		a.SessionEpoch = "next"
		return store.Accounts.Put(ctx, tx, a)
	}))
	term.endsWith("revoked")
}

func TestLogoutClosesConsole(t *testing.T) {
	s := newConnectSite(t)
	c, logOut := s.Root.Login()
	term := s.open(c, s.launch(s.Root, 1)[0])
	logOut()
	term.endsWith("revoked")
}

func TestStreamLimit(t *testing.T) {
	s := newConnectSite(t)
	s.Must(s.Write(t.Context(), func(ctx context.Context, tx store.Tx) error {
		a, _, err := store.Accounts.Find(ctx, tx, s.Root.Account)
		if err != nil {
			return err
		}
		a.Limits.Unlimited = true
		return store.Accounts.Put(ctx, tx, a)
	}))
	ids := s.launch(s.Root, 21)
	s.push(s.Root, ids[20]).OK()
	for _, id := range ids[:20] {
		s.open(s.Root, id)
	}
	s.shell(ids[20]).endsWith("20 open serial consoles")
	s.push(s.Root, ids[20]).Fails("SerialConsoleSessionLimitExceededException")
	s.open(s.Other, s.launch(s.Other, 1)[0])
	s.open(s.Root, ids[0]) // replaces a stream
}
