// Package email sends plain-text messages through the operator's SMTP server.
//
// Tenants choose the recipient, the subject, the sender's display name and the body. The address is validated, and all
// else is encoded, so that none of it can add a header or a command.
package email

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"mime"
	"mime/quotedprintable"
	"net"
	"net/mail"
	"net/smtp"
	"net/textproto"
	"net/url"
	"slices"
	"strings"
	"time"

	"eucad/api/protocol"
)

var (
	// ErrServer marks a failure that does not depend on the message, and that the operator must fix.
	ErrServer = errors.New("cannot use the mail server")

	// ErrPolicy marks a refusal that the server's settings cause, such as that of relaying. The message can pass once the
	// operator has changed them.
	ErrPolicy = errors.New("the mail server does not accept this front end's mail")

	// ErrRefused marks a message that the server has refused for good.
	ErrRefused = errors.New("the mail server refused the message")
)

const (
	timeout        = 30 * time.Second
	maxConnections = 4 // servers limit those of a client
)

// insecure is the scheme that takes STARTTLS with any certificate, and does without if the server offers none.
const insecure = "smtp+insecure"

const useInsecure = "on a trusted network, use --smtp " + insecure + "://HOST"

var ports = map[string]string{"smtp": "25", insecure: "25", "smtps": "465"}

// A Server is an SMTP server.
type Server struct {
	address, user, from, fromName, passwordFile string

	tls                *tls.Config
	implicit, startTLS bool
	connections        chan struct{}
}

// New checks the operator's settings. It returns nil if there are none.
func New(server, from, passwordFile string) (*Server, error) {
	u, err := url.Parse(server)
	sender, malformed := mail.ParseAddress(from)
	switch {
	case server+from+passwordFile == "":
		return nil, nil
	case err != nil || ports[u.Scheme] == "" || u.Hostname() == "" || u.RequestURI() != "/":
		return nil, errors.New("--smtp must be smtp://[USER@]HOST[:PORT], or the same with smtps or smtp+insecure")
	case strings.Contains(u.User.String(), ":"):
		return nil, errors.New("--smtp must not contain a password: put it in --smtp-password-file")
	case u.Scheme == insecure && u.User != nil:
		return nil, errors.New("--smtp with a user needs smtp:// or smtps://, which protect the password")
	case malformed != nil || !IsAddress(sender.Address):
		return nil, errors.New("--smtp-from must be an address such as cloud@example.org or 'Cloud <cloud@example.org>'")
	case (u.User == nil) != (passwordFile == ""):
		return nil, errors.New("--smtp-password-file and a user in --smtp must be given together")
	}
	host, port := u.Hostname(), cmp.Or(u.Port(), ports[u.Scheme])
	config := &tls.Config{ServerName: host, InsecureSkipVerify: u.Scheme == insecure}
	return &Server{address: net.JoinHostPort(host, port), user: u.User.Username(), passwordFile: passwordFile,
		from: sender.Address, fromName: sender.Name,
		tls: config, implicit: u.Scheme == "smtps", connections: make(chan struct{}, maxConnections),
		// A relay on this host rarely has a valid certificate, and needs none.
		startTLS: u.Scheme != "smtps" && !isLocal(host)}, nil
}

func isLocal(host string) bool { return host == "localhost" || net.ParseIP(host).IsLoopback() }

// IsAddress accepts one plain address, without the syntax for quotes, routes and pipes that some servers interpret.
func IsAddress(s string) bool {
	return len(s) <= 254 && protocol.Matches(`\w[\w+='&-]*(\.[\w+='&-]+)*@[[:alnum:]-]+(\.[[:alnum:]-]+)+`, s)
}

// A Message is one email. To must pass IsAddress.
type Message struct {
	ID, To        string
	Name          string // shown as the sender
	Subject, Body string
}

func (s *Server) domain() string { return s.from[strings.IndexByte(s.from, '@')+1:] }

// encodeWords returns text for a header (RFC 2047). Unlike package mime, it also encodes text that looks encoded, which
// a mail reader would otherwise decode.
func encodeWords(text string) string {
	if !strings.Contains(text, "=?") {
		return mime.BEncoding.Encode("utf-8", text)
	}
	var words []string
	for part := range slices.Chunk([]rune(text), 11) { // a word can hold 45 bytes
		words = append(words, "=?utf-8?b?"+base64.StdEncoding.EncodeToString([]byte(string(part)))+"?=")
	}
	return strings.Join(words, " ")
}

func (s *Server) sender(name string) string {
	if name = cmp.Or(name, s.fromName); strings.Contains(name, "=?") {
		return encodeWords(name) + " <" + s.from + ">"
	}
	return (&mail.Address{Name: name, Address: s.from}).String()
}

func (s *Server) format(m Message) []byte {
	var b bytes.Buffer
	for _, h := range [][2]string{
		{"From", s.sender(m.Name)}, {"To", m.To},
		{"Subject", encodeWords(m.Subject)}, {"Date", time.Now().Format(time.RFC1123Z)},
		{"Message-ID", "<" + m.ID + "@" + s.domain() + ">"}, {"Auto-Submitted", "auto-generated"}, {"MIME-Version", "1.0"},
		{"Content-Type", "text/plain; charset=utf-8"}, {"Content-Transfer-Encoding", "quoted-printable"},
	} {
		fmt.Fprintf(&b, "%s: %s\r\n", h[0], strings.ReplaceAll(h[1], "?= =?", "?=\r\n =?")) // lines have a limit
	}
	b.WriteString("\r\n")
	body := quotedprintable.NewWriter(&b)
	body.Write([]byte(m.Body))
	body.Close()
	return b.Bytes()
}

// Send makes one attempt.
func (s *Server) Send(ctx context.Context, m Message) error {
	select {
	case s.connections <- struct{}{}:
		defer func() { <-s.connections }()
	case <-ctx.Done():
		return ctx.Err()
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	c, err := s.connect(ctx)
	if _, unverified := errors.AsType[*tls.CertificateVerificationError](err); unverified {
		err = fmt.Errorf("%w; add its CA to this host's trust store and restart eucad, or %s", err, useInsecure)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrServer, err)
	}
	defer c.Quit()
	return classify(transfer(c, m.To, s.format(m)), m.To)
}

// policyReply matches the replies about security, policy or the sender (RFC 3463), and the words of servers that send
// other codes or none. Postfix delays even its refusal of a client until it knows the recipient.
const policyReply = `(?is)(530|\d+ [45]\.(7\.|1\.[78] )).*|` +
	`.*(sender (address|verify)|sendas|helo|client host|relay(ing)? (access|denied|not)|to relay).*`

func classify(err error, recipient string) error {
	switch reply, ok := errors.AsType[*textproto.Error](err); {
	case !ok:
	case protocol.Matches(policyReply, fmt.Sprint(reply.Code, " ", strings.ReplaceAll(reply.Msg, recipient, ""))):
		return fmt.Errorf("%w: %w", ErrPolicy, err)
	case reply.Code >= 500:
		return fmt.Errorf("%w: %w", ErrRefused, err)
	}
	return err
}

// connect returns a client that awaits a recipient. Its connection closes when ctx ends.
func (s *Server) connect(ctx context.Context) (*smtp.Client, error) {
	tcp, err := new(net.Dialer).DialContext(ctx, "tcp", s.address)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { tcp.Close() })
	conn := tcp
	if s.implicit {
		conn = tls.Client(tcp, s.tls)
	}
	c, err := smtp.NewClient(conn, s.tls.ServerName)
	if err != nil {
		return nil, err
	}
	if err := s.logIn(c); err != nil {
		return nil, err
	}
	return c, c.Mail(s.from)
}

func transfer(c *smtp.Client, to string, message []byte) error {
	if err := c.Rcpt(to); err != nil {
		return err
	}
	w, err := c.Data()
	if err != nil {
		return err
	}
	_, err = w.Write(message)
	return cmp.Or(err, w.Close())
}
