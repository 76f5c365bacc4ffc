package application

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"eucad/api/service/servicetest"
	"eucad/api/ssm/agenttest"
	"eucad/api/ssm/broker"
	"eucad/api/ssm/channel"
)

// A testSession has both ends of a session.
type testSession struct {
	*testAgent
	id          string
	user, shell *agenttest.End
}

func (a *testAgent) dialUser(r *servicetest.Response) broker.Conn {
	a.site.t.Helper()
	conn, err := agenttest.Dial(a.site.t.Context(), a.Client, r.OK().Field("StreamUrl"), nil, r.Field("TokenValue"))
	a.site.Must(err)
	return conn
}

func (a *testAgent) openSession(c *servicetest.Client) *testSession {
	a.site.t.Helper()
	ctx, started := a.site.t.Context(), ssmCall(c, "StartSession", `"Target": %q`, a.Instance)
	user := agenttest.NewEnd(ctx, channel.TypeInput, a.dialUser(started))
	order := a.next().Session
	shell, err := a.Accept(ctx, order.SessionID)
	a.site.Must(err)
	if _, err := a.dialUser(started).Read(); !strings.Contains(fmt.Sprint(err), "token") {
		a.site.t.Errorf("the token's second use: %v", err)
	}
	s := &testSession{a, started.Field("SessionId"), user, shell}
	s.exchange()
	return s
}

func (s *testSession) expectBytes(e *agenttest.End, want []byte) {
	s.site.t.Helper()
	defer time.AfterFunc(10*time.Second, func() { e.Close() }).Stop()
	got := make([]byte, len(want))
	if n, err := io.ReadFull(e, got); !bytes.Equal(got, want) {
		s.site.t.Fatalf("read %d other bytes, then %v", n, err)
	}
}

func (s *testSession) exchange() {
	s.site.t.Helper()
	for _, ends := range [][2]*agenttest.End{{s.user, s.shell}, {s.shell, s.user}} {
		data := make([]byte, 3000)
		rand.Read(data)
		ends[0].Write(data)
		s.expectBytes(ends[1], data)
	}
}

func (s *testSession) expectClosed(e *agenttest.End, why string) {
	s.site.t.Helper()
	defer time.AfterFunc(6*time.Second, func() { e.Close() }).Stop()
	if _, err := io.ReadAll(e); !strings.HasPrefix(fmt.Sprint(err), "closed:") || !strings.Contains(err.Error(), why) {
		s.site.t.Fatalf("the session ends with %v, want %q", err, why)
	}
	wait(time.Millisecond)
}

func (s *testSession) expectNoResume() {
	s.site.t.Helper()
	if s.site.ssm("ResumeSession", `"SessionId": %q`, s.id).OK().Field("TokenValue") != "" {
		s.site.t.Error("the session can be resumed")
	}
}

func (s *testSession) reconnectAgent() {
	conn, err := s.Open(s.site.t.Context(), "data", s.id)
	s.site.Must(err)
	s.shell.Use(conn)
}

func TestSessionSurvivesARestart(t *testing.T) {
	simulateAgents(t, func(s *agentSite) {
		session := s.launch("web").openSession(s.Root)
		s.restart(12 * time.Second)
		session.shell.Write([]byte("meanwhile"))
		session.connect()
		session.reconnectAgent()
		session.user.Use(session.dialUser(s.ssm("ResumeSession", `"SessionId": %q`, session.id)))
		session.expectBytes(session.user, []byte("meanwhile"))
		session.exchange()
		session.expectNothing() // no second shell

		session.shell.Exit()
		session.expectClosed(session.user, "")
		session.expectNoResume()
		s.ssm("DescribeSessions", `"State": "History"`).OK(session.id, "Terminated")
		var trail struct{ Records []json.RawMessage }
		adminCall(s.t, s.Site, "GET", "/audit?last=99", &trail)
		var mentions string
		for _, record := range trail.Records {
			if bytes.Contains(record, []byte(session.id)) {
				mentions += string(record)
			}
		}
		for _, want := range []string{"StartSession", "ResumeSession", "EndSession", session.Instance} {
			if !strings.Contains(mentions, want) {
				s.t.Errorf("the session's audit records lack %s:\n%s", want, mentions)
			}
		}
	})
}

func TestSessionEndsWhenItIsNoLongerAllowed(t *testing.T) {
	simulateAgents(t, func(s *agentSite) {
		s.ssm("CreateDocument", `"Name": "SSM-SessionManagerRunShell", "DocumentType": "Session", "Content": %q`,
			`{"schemaVersion": "1.0", "sessionType": "Standard_Stream", "inputs": {"idleSessionTimeout": "1"}}`).OK()
		var user *servicetest.Client
		var session *testSession
		var name string
		for n, tt := range []struct {
			why   string
			cause func()
		}{
			{"", func() { ssmCall(user, "TerminateSession", `"SessionId": %q`, session.id).OK() }},
			{"not authorized", func() { s.tag(session.Instance, "Role", "db") }},
			{"not authorized", func() { s.do("iam:DeleteUserPolicy PolicyName=policy1 UserName=" + name).OK() }},
			{"revoked", func() { s.do("iam:UpdateAccessKey Status=Inactive AccessKeyId="+user.KeyID, "UserName", name).OK() }},
			{"revoked", func() { s.operate("revoke-sessions") }},
			{"inactivity", func() { wait(time.Minute) }},
			{"no longer running", func() { s.do("ec2:StopInstances InstanceId.1=" + session.Instance).OK() }},
			{"suspended", func() { s.operate("suspend") }},
		} {
			name = fmt.Sprint("user", n)
			user = s.Root.AddUser(name, servicetest.Policy(onWebInstances("ssm:StartSession"),
				`"Effect": "Allow", "Action": "ssm:*Session", "Resource": "arn:aws:ssm:*:*:session/${aws:username}-*"`))
			if session != nil {
				ssmCall(user, "ResumeSession", `"SessionId": %q`, session.id).Fails("AccessDeniedException")
			}
			session = s.launch("web").openSession(user)
			wait(10 * time.Second)
			session.exchange()
			tt.cause()
			session.expectClosed(session.user, tt.why)
			session.expectClosed(session.shell, tt.why)
		}
	})
}

func TestSessionEndsWithItsLogin(t *testing.T) {
	simulateAgents(t, func(s *agentSite) {
		c, logOut := s.Root.Login()
		session := s.launch("web").openSession(c)
		wait(10 * time.Second)
		session.exchange()
		logOut()
		session.expectClosed(session.user, "revoked")
	})
}

func TestSessionDocuments(t *testing.T) {
	simulateAgents(t, func(s *agentSite) {
		a := s.launch("web")
		user := s.Root.AddUser("tunnel", servicetest.Policy(`"Effect": "Allow", "Action": "ssm:StartSession",
			"Resource": ["arn:aws:ec2:*:*:instance/*", "arn:aws:ssm:*::document/AWS-StartSSHSession"],
			"Condition": {"BoolIfExists": {"ssm:SessionDocumentAccessCheck": "true"}}`))
		s.do("iam:TagUser UserName=tunnel Tags.member.1.Key=SSMSessionRunAs Tags.member.1.Value=guest").OK()
		start := func(document, port string) *servicetest.Response {
			return ssmCall(user, "StartSession", `"Target": %q, "DocumentName": %q, "Parameters": {"portNumber": [%q]}`,
				a.Instance, document, port)
		}
		ssmCall(user, "StartSession", `"Target": %q`, a.Instance).Fails("AccessDeniedException")
		start("AWS-StartPortForwardingSession", "22").Fails("AccessDeniedException")
		start("AWS-StartSSHSession", "65536").Fails("InvalidParameters")
		s.ssm("StartSession", shellScript+`"Target": %q`, a.Instance).Fails("InvalidDocument")

		s.ssm("CreateDocument", `"Name": "encrypted", "DocumentType": "Session", "Content": %q`,
			`{"schemaVersion": "1.0", "sessionType": "Standard_Stream", "inputs": {"kmsKeyId": "alias/shell"}}`).
			Fails("InvalidDocumentContent", "kmsKeyId")

		end := agenttest.NewEnd(s.t.Context(), channel.TypeInput, a.dialUser(start("AWS-StartSSHSession", "2222")))
		order := a.next().Session
		if order.Parameters["portNumber"] != "2222" || order.RunAsUser != "guest" {
			s.t.Errorf("the agent has received %v, as %q", order.Parameters, order.RunAsUser)
		}
		s.Must(a.Send(channel.TypeTaskComplete,
			channel.TaskComplete{TaskID: order.SessionID, FinalTaskStatus: "Failed", Output: "no such user"}))
		(&testSession{testAgent: a}).expectClosed(end, "no such user")
		s.ssm("DescribeSessions", `"State": "History"`).OK("Failed", "no such user")
	})
}
