package integration

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/coder/websocket"
	"golang.org/x/crypto/ssh"

	"eucad/api/connect"
	"eucad/api/console/consoletest"
	"eucad/api/service/servicetest"
	"eucad/net/guard"
	"eucad/roles/config"
	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/console"
)

const (
	closeFinal = 4000
	closeRetry = 4001
)

// A site is a simulated cloud with running instances, whose console also listens on loopback.
type streamSite struct {
	*consoletest.Site
	t   *testing.T
	url string
	ids []string
}

func newStreamSite(t *testing.T, instances int, change ...func(*sim.Options)) *streamSite {
	t.Parallel()
	s := &streamSite{Site: consoletest.New(t, change...), t: t}
	server, g := httptest.NewUnstartedServer(nil), guard.New()
	server.Config, server.Listener = g.Server(s.FrontEnd().WebConsole()), g.Listen(server.Listener, guard.Source)
	server.Start()
	t.Cleanup(server.Close)
	s.url = server.URL

	_, err := s.AddHosts(t.Context(), sim.HostOptions{Node: sim.Node("node", "test-1a",
		cloud.Capacity{CPUs: 64, MemoryMiB: 65536, DiskGiB: 1000}, config.Default().Overcommit)})
	s.Must(err)
	image, _, err := s.AddImage(t.Context(), s.Root.Account, "image", 1)
	s.Must(err)
	s.changeAccount(func(a *cloud.Account) { a.Limits.Unlimited, a.SerialConsole = true, true })
	for range instances {
		s.ids = append(s.ids, s.Root.Query("ec2:RunInstances", "ImageId", image.ID, "InstanceType", "t2.nano",
			"MinCount", "1", "MaxCount", "1").OK().Field("instanceId"))
	}
	for _, id := range s.ids {
		s.await(id, "running")
	}
	return s
}

func (s *streamSite) changeAccount(change func(*cloud.Account)) {
	s.Must(s.Write(s.t.Context(), func(ctx context.Context, tx store.Tx) error {
		a, _, err := store.Accounts.Find(ctx, tx, s.Root.Account)
		if err != nil {
			return err
		}
		change(&a)
		return store.Accounts.Put(ctx, tx, a)
	}))
}

func (s *streamSite) await(id, state string) {
	for {
		changed := s.FrontEnd().DB().Changed()
		if strings.Contains(s.Root.Query("ec2:DescribeInstances", "InstanceId.1", id).OK().Body, "<name>"+state+"<") {
			return
		}
		<-changed
	}
}

func serial(id string) string { return "/instances/" + id + "/serial" }
func screen(id string) string { return "/instances/" + id + "/screen" }

type response struct {
	Ticket, History, Message string
	Retry                    bool
}

func (s *streamSite) ask(b *consoletest.Browser, path string) (r response) {
	s.t.Helper()
	w := b.Send(http.MethodPost, path+"/ticket", nil)
	if w.Code != http.StatusOK {
		s.t.Fatalf("the ticket for %s has status %d", path, w.Code)
	}
	s.Must(json.Unmarshal(w.Body.Bytes(), &r))
	return r
}

func (s *streamSite) refused(b *consoletest.Browser, path, message string, retry bool) {
	s.t.Helper()
	if r := s.ask(b, path); r.Ticket != "" || r.Retry != retry || !strings.Contains(r.Message, message) {
		s.t.Errorf("the ticket for %s = %+v, want the message %q and retry = %t", path, r, message, retry)
	}
}

func (s *streamSite) dial(b *consoletest.Browser, path, origin string) (*websocket.Conn, error) {
	r := http.Request{Header: http.Header{}}
	if origin != "" {
		r.Header.Set("Origin", origin)
	}
	for _, c := range b.Cookies {
		r.AddCookie(c)
	}
	client := &http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	conn, _, err := websocket.Dial(s.t.Context(), s.url+path+"/socket",
		&websocket.DialOptions{HTTPClient: client, HTTPHeader: r.Header})
	if err == nil {
		s.t.Cleanup(func() { conn.CloseNow() })
	}
	return conn, err
}

type socket struct {
	*websocket.Conn
	t *testing.T
}

func (s *streamSite) present(b *consoletest.Browser, path, ticket string) socket {
	s.t.Helper()
	conn, err := s.dial(b, path, s.url)
	s.Must(err)
	s.Must(conn.Write(s.t.Context(), websocket.MessageText, []byte(ticket)))
	return socket{conn, s.t}
}

func (s *streamSite) open(b *consoletest.Browser, id string) socket {
	s.t.Helper()
	return s.present(b, serial(id), s.ask(b, serial(id)).Ticket).expect("ready").expect("# ")
}

func (c socket) send(keys string) socket {
	c.Write(c.t.Context(), websocket.MessageBinary, []byte(keys)) // the next read reports a failure
	return c
}

func (c socket) expect(text string) socket {
	c.t.Helper()
	for got := ""; !strings.Contains(got, text); {
		_, message, err := c.Read(c.t.Context())
		if err != nil {
			c.t.Fatalf("read %q, then %v; want %q", got, err, text)
		}
		got += string(message)
	}
	return c
}

func (c socket) endsWith(code websocket.StatusCode, reason string) {
	c.t.Helper()
	_, message, err := c.Read(c.t.Context())
	if e, _ := errors.AsType[websocket.CloseError](err); e.Code != code || !strings.Contains(e.Reason, reason) {
		c.t.Errorf("read %q and %v, want the close code %d and %q", message, err, code, reason)
	}
}

func TestPages(t *testing.T) {
	s := newStreamSite(t, 1, func(o *sim.Options) {
		o.Listen, o.Config.Listen, o.Config.SerialSSH = true, "127.0.0.1:0", "127.0.0.1:0"
	})
	id, b := s.ids[0], s.Login(s.Root)
	s.Root.Query("ec2:CreateTags", "ResourceId.1", id, "Tag.1.Key", "Name", "Tag.1.Value", consoletest.Hostile).OK()
	s.Root.Query("ec2:DisableSerialConsoleAccess").OK()
	s.refused(b, serial(id), "access is off", false)
	s.Login(s.Root.AddUser("ann", servicetest.Policy(`"Effect": "Allow", "Resource": "*",
		"Action": ["ec2:Get*", "`+connect.Action+`"]`))).Get(screen(id)).Has("is off").Disabled("Turn on and connect")

	_, hostKey := s.FrontEnd().SerialSSH()
	b.Get(serial(id)).Has(consoletest.Hostile, "is off").Press("Turn on and connect").
		Has("Connecting", id+".port0@127.0.0.1", ssh.FingerprintSHA256(hostKey)).
		Click("Screen").Has("Send Ctrl+Alt+Del")
	for path, want := range map[string]bool{serial(id): true, screen(id): false} {
		policy := b.Send(http.MethodGet, path, nil).Header().Get("Content-Security-Policy")
		if strings.Contains(policy, "unsafe") != want {
			t.Errorf("%s has the policy %q, want inline styles = %t", path, policy, want)
		}
	}

	reader := s.Login(s.ReadOnlyUser())
	reader.Get(serial(id)).Has("Not allowed", connect.Action).Lacks("Connecting")
	s.refused(reader, serial(id), "Not allowed", false)
	s.refused(reader, screen(id), "Not allowed", false)
	s.Other.Query("ec2:EnableSerialConsoleAccess").OK()
	s.refused(s.Login(s.Other), serial(id), "does not exist", false)
	s.Login(s.Other).Get(serial(id)).Is(http.StatusNotFound)
	b.Get(serial("nonsense")).Is(http.StatusNotFound)

	s.Root.Query("ec2:TerminateInstances", "InstanceId.1", id).OK()
	b.Get(serial(id)).Has("is terminated").Lacks("Connecting")
	s.refused(b, serial(id), "is terminated", false)
}

func TestStream(t *testing.T) {
	s := newStreamSite(t, 1)
	id, b := s.ids[0], s.Login(s.Root)
	first := s.open(b, id).send("echo one  ").send(" twö\r").expect("\r\none twö\r\n")
	if history, _ := base64.StdEncoding.DecodeString(s.ask(b, serial(id)).History); !strings.Contains(string(history),
		"one twö") {
		t.Errorf("the history is %q, want the last command's output", history)
	}
	blind := s.Login(s.Root.AddUser("blind", servicetest.Policy(`"Effect": "Allow", "Resource": "*",
		"Action": "`+connect.Action+`"`)))
	blind.Get(serial(id)).Has("Connecting")
	if r := s.ask(blind, serial(id)); r.History != "" {
		t.Error("a user without ec2:GetConsoleOutput got the history")
	}
	second := s.open(blind, id)
	first.endsWith(closeFinal, "taken over")
	second.send(strings.Repeat("\x00", 64<<10+1)).endsWith(websocket.StatusMessageTooBig, "")
	s.present(b, screen(id), s.ask(b, screen(id)).Ticket).expect("RFB 003.008\n").send("RFB 003.008\n").
		expect("\x01\x01").CloseNow() // one type of security: none

	third := s.open(b, id)
	s.Root.Query("ec2:StopInstances", "InstanceId.1", id).OK()
	third.endsWith(closeRetry, "has stopped")
	s.await(id, "stopped")
	s.refused(b, serial(id), "is stopped", true)
	s.Root.Query("ec2:StartInstances", "InstanceId.1", id).OK()
	s.await(id, "running")

	last, stopped := s.open(b, id), make(chan error)
	go func() { stopped <- s.Stop() }()
	last.endsWith(closeRetry, "restarting")
	s.Must(<-stopped)
}

func TestTicketsAndOrigins(t *testing.T) {
	s := newStreamSite(t, 2)
	path, b := serial(s.ids[0]), s.Login(s.Root)
	ticket := s.ask(b, path).Ticket
	s.present(b, path, ticket).expect("ready")
	s.present(b, path, ticket).endsWith(closeRetry, "invalid")
	s.present(b, path, "").endsWith(closeRetry, "invalid")
	s.present(b, serial(s.ids[1]), s.ask(b, path).Ticket).endsWith(closeRetry, "invalid")
	s.present(b, screen(s.ids[0]), s.ask(b, path).Ticket).endsWith(closeRetry, "invalid")
	ticket = s.ask(b, path).Ticket
	s.present(s.Login(s.Root), path, ticket).endsWith(closeRetry, "invalid")
	s.present(b, path, ticket).endsWith(closeRetry, "invalid")

	for _, origin := range []string{"", "null", "http://example.com", "http://127.0.0.1:1", s.url + ".example.com"} {
		if _, err := s.dial(b, path, origin); err == nil || !strings.Contains(err.Error(), "403") {
			t.Errorf("a WebSocket from the origin %q: %v, want status 403", origin, err)
		}
	}
	if _, err := s.dial(s.Browser(), path, s.url); err == nil || !strings.Contains(err.Error(), "303") {
		t.Errorf("a WebSocket without a session: %v, want a redirection to the login", err)
	}
	if w := b.Send(http.MethodPost, path+"/ticket", nil, "Sec-Fetch-Site", "same-site"); w.Code != http.StatusForbidden {
		t.Errorf("a ticket for another port's page has status %d, want 403", w.Code)
	}
}

func TestLimitAndRevocation(t *testing.T) {
	const limit = 20
	s := newStreamSite(t, limit+1)
	leaver := s.Login(s.Root)
	loggedOut, unused := s.open(leaver, s.ids[0]), s.ask(leaver, serial(s.ids[limit])).Ticket
	var sessions []console.Session
	s.Must(s.Read(t.Context(), func(ctx context.Context, rx store.Rx) (err error) {
		sessions, err = console.Sessions.All(ctx, rx)
		return err
	}))
	b := s.Login(s.Root)
	var others []socket
	for _, id := range s.ids[1:limit] {
		others = append(others, s.open(b, id))
	}
	s.refused(b, serial(s.ids[limit]), fmt.Sprint(limit, " open"), false)
	s.present(leaver, serial(s.ids[limit]), unused).endsWith(closeRetry, "limit")

	s.Must(s.Write(t.Context(), func(ctx context.Context, tx store.Tx) error {
		sessions[0].Expires = tx.Now()
		return console.Sessions.Put(ctx, tx, sessions[0])
	}))
	loggedOut.endsWith(closeRetry, "session has ended")
	others[0].send("hostname\r").expect(s.ids[1] + "\r\nroot@" + s.ids[1] + ":~# ")

	unused = s.ask(b, serial(s.ids[1])).Ticket
	s.Root.Query("ec2:DisableSerialConsoleAccess").OK()
	for _, c := range others {
		c.endsWith(closeRetry, "turned off")
	}
	s.present(b, serial(s.ids[1]), unused).endsWith(closeRetry, "turned off")
}
