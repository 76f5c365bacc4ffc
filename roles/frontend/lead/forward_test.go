package lead

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptrace"
	"net/textproto"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/coder/websocket"
	"golang.org/x/crypto/ssh"

	"eucad/api/admin"
	"eucad/api/sigv4/sigv4test"
	"eucad/roles/frontend/listen"
	"eucad/roles/peer"
	"eucad/roles/plan"
	"eucad/store/sql/postgres"
	"eucad/store/sql/postgres/pgtest"
)

// A server is a front end with real listeners on a loopback address of its own.
type server struct {
	*member
	client
	ip    string
	admin *admin.Client
	stop  func() error

	database *pgtest.Link
}

// network numbers the loopback networks of tests. Peers need a port that is known before they listen, and the next two.
var network atomic.Int32

// startServers starts front ends, and returns when the first leads and knows the others.
func (s *site) startServers(secure bool, names ...string) (all []*server) {
	prefix := fmt.Sprintf("127.%d.%d.", 1+os.Getpid()%250, network.Add(1)%256)
	for n, name := range names {
		v := &server{ip: fmt.Sprint(prefix, n+2)}
		c, o := s.config(name), s.options(name)
		c.Listen, c.Console, c.SerialSSH, c.PeerListen = v.ip+":18773", v.ip+":18780", v.ip+":18722", v.ip+":18774"
		transport := &http.Transport{MaxIdleConnsPerHost: 16, ExpectContinueTimeout: holdTime,
			DialContext: (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(prefix + "99")}}).DialContext}
		v.client = client{s, &http.Client{Transport: transport}, "http://" + c.Listen}
		if secure {
			c.TLSCert, c.TLSKey, transport.TLSClientConfig = s.certificate(v.ip)
			v.url = "https://" + c.Listen
		}
		db, err := postgres.Parse(c.Database, "")
		s.must(err)
		ctx, cancel := context.WithCancel(context.Background())
		v.database = pgtest.NewLink(db)
		v.member, v.admin = newMember(c, o, v.database.Database), admin.NewClient(c.Dir)
		v.listeners, err = listen.Listen(ctx, c, o.FrontEnd.Sources)
		s.must(err)
		done := make(chan error)
		go func() { done <- v.run(ctx) }()
		v.stop = sync.OnceValue(func() error { cancel(); transport.CloseIdleConnections(); return <-done })
		s.t.Cleanup(func() { s.must(v.stop()) })
		all = append(all, v)
		for rt := v.router.current(); rt.term == nil && rt.leader == nil; rt = v.router.current() {
			sleep(ctx, retryEvery, rt.changed)
			if problems := v.troubles.All(); len(problems) > 0 {
				s.t.Fatal(problems)
			}
		}
	}
	for len(all[0].roster.list("", 0)) < len(all) {
		all[0].poll.Wake()
		sleep(context.Background(), retryEvery, nil)
	}
	return all
}

// certificate returns the files of a certificate for an address, and a configuration that trusts it.
func (s *site) certificate(ip string) (cert, key string, _ *tls.Config) {
	ca, err := peer.OpenCA(filepath.Join(s.dir, "issuer"))
	s.must(err)
	c, err := ca.Server([]string{ip}, linkLife)
	s.must(err)
	der, err := x509.MarshalPKCS8PrivateKey(c.PrivateKey)
	s.must(err)
	file := filepath.Join(s.dir, ip+".pem")
	s.must(os.WriteFile(file, append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Certificate[0]}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})...), 0o600))
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca.PEM())
	return file, file, &tls.Config{RootCAs: roots}
}

func randomBytes(n int) []byte {
	b := make([]byte, n)
	rand.NewChaCha8([32]byte{byte(n)}).Read(b)
	return b
}

func TestForwarding(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	servers := s.startServers(true, "a", "b", "c")
	a, b, c := servers[0], servers[1], servers[2]
	s.expect(b.s3("PUT", "/bucket", nil), 200, "")
	s.checkS3(b)
	s.checkAdmin(b)
	s.checkOnlyFrontEndsForward(a)

	// The cookie of a login through one standby works on the others, after a takeover too.
	var link admin.LoginLink
	s.must(b.admin.Call(t.Context(), "POST", "/login-links", &link))
	_, token, _ := strings.Cut(link.URL, "#")
	jar, _ := cookiejar.New(nil)
	browser := &http.Client{Transport: b.client.http.Transport, Jar: jar}
	res, err := browser.PostForm("http://"+b.cfg.Console+"/login/link", url.Values{"token": {token}})
	s.must(err)
	res.Body.Close()
	cookies := jar.Cookies(res.Request.URL)
	if len(cookies) != 1 {
		t.Fatalf("the login set the cookies %v", cookies)
	}
	hostKey := s.checkStreams(c, cookies[0])

	// No call fails in a handover, though no client retries.
	var acknowledged ledger
	var clients sync.WaitGroup
	ctx, stop := context.WithCancel(t.Context())
	progress := make(chan struct{})
	for at, v := range servers {
		clients.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				path, content := fmt.Sprint("/bucket/", at, "-", n), randomBytes(1000+n%2*maxBuffered)
				id, launched := v.launch("")
				if put := v.s3("PUT", path, content); !launched.ok() || !put.ok() {
					t.Errorf("%s answered %v and %v", v.name, launched, put)
				}
				acknowledged.add(id, path, content)
				select {
				case progress <- struct{}{}:
				case <-ctx.Done():
				}
			}
		})
	}
	finish := sync.OnceFunc(func() { stop(); clients.Wait() })
	defer finish()
	for _, to := range []string{"b", "c"} {
		done := make(chan error)
		go func() { _, err := a.admin.Handover(ctx, to); done <- err }()
		for waiting := true; waiting; {
			select {
			case <-progress:
			case err := <-done:
				s.must(err)
				waiting = false
			}
		}
	}
	finish()
	s.must(c.stop())
	acknowledged.check(a.client)
	for _, v := range []*server{a, b} {
		if got := s.checkStreams(v, cookies[0]); got != hostKey {
			t.Errorf("the SSH host key at %s has changed", v.name)
		}
	}
}

// checkS3 checks what signatures and policies depend on, and bodies of each kind.
func (s *site) checkS3(v *server) {
	source := strings.TrimSuffix(v.ip, "3") + "99"
	s.expect(v.s3("PUT", "/bucket?policy=", []byte(`{"Version": "2012-10-17", "Statement": {"Effect": "Allow",
		"Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::bucket/*", "Condition": {
		"IpAddress": {"aws:SourceIp": "`+source+`/32"}, "Bool": {"aws:SecureTransport": "true"}}}}`)), 204, "")
	const path = "/bucket/a%2Bb//c/../%C3%A4%3B"
	content := randomBytes(1 << 20)
	for _, expect := range []string{"", "100-continue"} {
		s.expect(v.s3("PUT", path, content, "X-Amz-Meta-Colour", "red", "Expect", expect), 200, "")
		s.expect(v.s3("PUT", "/nowhere/key", content[:2*maxBuffered], "Expect", expect), 404, "NoSuchBucket")
	}
	s.checkEmptyUploadContinues(v)
	r, err := http.NewRequest("GET", v.url+path, nil)
	s.must(err)
	r.Header.Set(originHeader, origin{service: adminService, source: "192.0.2.1:1"}.String()) // it is ignored
	if a := s.expect(v.do(r, nil), 200, string(content)); a.header[verdictHeader] != nil {
		s.t.Errorf("the client got the header %v", a.header)
	}
	elsewhere := v.client.http.Transport.(*http.Transport).Clone()
	elsewhere.DialContext = nil
	defer elsewhere.CloseIdleConnections()
	s.expect(client{http: &http.Client{Transport: elsewhere}}.do(r, nil), 403, "AccessDenied")

	// boto3 shows metadata as the header spells it.
	r, err = http.NewRequest("HEAD", v.url+path, nil)
	s.must(err)
	sigv4test.Sign(r, "UNSIGNED-PAYLOAD", s.keyID, s.secret)
	conn, err := tls.Dial("tcp", v.cfg.Listen, elsewhere.TLSClientConfig)
	s.must(err)
	defer conn.Close()
	s.must(r.Write(conn))
	if head, err := peekHeader(bufio.NewReader(conn)); !bytes.Contains(head, []byte("\nx-amz-meta-colour: red")) {
		s.t.Errorf("the header is %q, %v", head, err)
	}
}

// checkAdmin checks a route that answers while it reads a body of unknown length.
func (s *site) checkAdmin(v *server) {
	body, err := v.admin.Do(context.Background(), "POST", "/images?account=test&name=disk&kind=machine&arch=x86_64",
		io.MultiReader(bytes.NewReader(randomBytes(1<<20))), 0)
	s.must(err)
	defer body.Close()
	if lines, err := io.ReadAll(body); !bytes.Contains(lines, []byte("discarded 1048576 bytes")) {
		s.t.Errorf("the import answered %q, %v", lines, err)
	}
}

// checkOnlyFrontEndsForward joins a node, which learns the front ends and may not open a link.
func (s *site) checkOnlyFrontEndsForward(leader *server) {
	ctx := context.Background()
	var token admin.Token
	s.must(leader.admin.Call(ctx, "POST", "/tokens?role=node&zone="+zone, &token))
	creds, err := peer.Join(ctx, peer.JoinOptions{Token: token.Token, Address: leader.cfg.PeerListen, Name: "n1",
		Dir: s.t.TempDir(), Version: leader.opt.FrontEnd.Version})
	s.must(err)
	if got := strings.Count(string(creds.Welcome().More), ":18774"); got != 3 {
		s.t.Errorf("the welcome %s names %d front ends, want 3", creds.Welcome().More, got)
	}
	node := peer.NewClient(peer.ClientOptions{Address: leader.cfg.PeerListen, Credentials: creds,
		Peer: peer.Identity{Role: peer.FrontEnd, Name: leader.name}, Version: leader.opt.FrontEnd.Version})
	defer node.Close()
	if _, err := node.Connect(ctx, plan.ForwardPath, linkProtocol); peer.ErrorCode(err) != peer.WrongRole {
		s.t.Errorf("a node that opens a link gets %v, want %s", err, peer.WrongRole)
	}
}

// checkStreams uses a session's WebSocket and serial SSH until each refuses the credential. It returns the host key.
func (s *site) checkStreams(v *server, cookie *http.Cookie) (hostKey string) {
	ctx, console := context.Background(), "http://"+v.cfg.Console
	socket, _, err := websocket.Dial(ctx, console+"/instances/i-0123456789abcdef0/serial/socket",
		&websocket.DialOptions{HTTPHeader: http.Header{"Cookie": {cookie.String()}, "Origin": {console}}})
	s.must(err)
	defer socket.CloseNow()
	s.must(socket.Write(ctx, websocket.MessageText, []byte("no ticket")))
	if _, _, err := socket.Read(ctx); !errors.As(err, new(websocket.CloseError)) {
		s.t.Errorf("the WebSocket at %s ended with %v, want the server's refusal", v.name, err)
	}
	_, err = ssh.Dial("tcp", v.cfg.SerialSSH, &ssh.ClientConfig{User: "nobody",
		HostKeyCallback: func(_ string, _ net.Addr, key ssh.PublicKey) error {
			hostKey = ssh.FingerprintSHA256(key)
			return nil
		}})
	if err == nil || !strings.Contains(err.Error(), "unable to authenticate") {
		s.t.Errorf("SSH at %s ended with %v, want the server's refusal", v.name, err)
	}
	return hostKey
}

func FuzzOrigin(f *testing.F) {
	f.Add(origin{apiService, "[::1]:1", tls.VersionTLS13, 1, true, "/a b/\n\"ä"}.String())
	f.Fuzz(func(t *testing.T, text string) {
		if o, err := parseOrigin(text); err == nil {
			if again, err := parseOrigin(o.String()); err != nil || again != o {
				t.Errorf("%+v became %+v, %v", o, again, err)
			}
		}
		peekHeader(bufio.NewReader(strings.NewReader(text)))
		splitHeader(text)
	})
}

// Without 100 Continue, botocore hangs at its next request on the connection.
func (s *site) checkEmptyUploadContinues(v *server) {
	var interim atomic.Int32
	trace := &httptrace.ClientTrace{Got1xxResponse: func(status int, _ textproto.MIMEHeader) error {
		interim.Add(int32(status))
		return nil
	}}
	ctx := httptrace.WithClientTrace(s.t.Context(), trace)
	r, err := http.NewRequestWithContext(ctx, "PUT", v.url+"/bucket/empty", nil)
	s.must(err)
	r.Header.Set("Expect", "100-continue")
	sigv4test.Sign(r, "UNSIGNED-PAYLOAD", s.keyID, s.secret)
	if s.expect(v.do(r, nil), 200, ""); interim.Load() != http.StatusContinue {
		s.t.Error("an empty upload did not get one 100 Continue")
	}
}
