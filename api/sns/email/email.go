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
	"errors"
	"fmt"
	"mime"
	"mime/quotedprintable"
	"net"
	"net/mail"
	"net/smtp"
	"net/textproto"
	"net/url"
	"strings"
	"time"

	"eucad/api/protocol"
	"eucad/store/base/textfile"
)

var (
	// ErrServer marks a failure that does not depend on the message, and that the operator must fix.
	ErrServer = errors.New("cannot use the mail server")

	// ErrRefused marks a message that the server has refused for good.
	ErrRefused = errors.New("the mail server refused the message")
)

const (
	timeout        = 30 * time.Second
	maxConnections = 4 // servers limit those of a client
)

// A Server is an SMTP server.
type Server struct {
	address, user, from, passwordFile string

	tls                *tls.Config
	implicit, startTLS bool
	connections        chan struct{}
}

// New checks the operator's settings. It returns nil if there are none.
func New(server, from, passwordFile string) (*Server, error) {
	u, err := url.Parse(server)
	switch {
	case server+from+passwordFile == "":
		return nil, nil
	case err != nil || u.Scheme != "smtp" && u.Scheme != "smtps" || u.Hostname() == "" || u.RequestURI() != "/":
		return nil, errors.New("--smtp must be smtp://[USER@]HOST[:PORT], or the same with smtps")
	case strings.Contains(u.User.String(), ":"):
		return nil, errors.New("--smtp must not contain a password: put it in --smtp-password-file")
	case !IsAddress(from):
		return nil, errors.New("--smtp-from must be an address such as cloud@example.org")
	case (u.User == nil) != (passwordFile == ""):
		return nil, errors.New("--smtp-password-file and a user in --smtp must be given together")
	}
	host, port := u.Hostname(), cmp.Or(u.Port(), map[string]string{"smtp": "25", "smtps": "465"}[u.Scheme])
	return &Server{address: net.JoinHostPort(host, port), user: u.User.Username(), from: from, passwordFile: passwordFile,
		tls: &tls.Config{ServerName: host}, implicit: u.Scheme == "smtps", connections: make(chan struct{}, maxConnections),
		// A relay on this host rarely has a valid certificate, and needs none.
		startTLS: u.Scheme == "smtp" && host != "localhost" && !net.ParseIP(host).IsLoopback()}, nil
}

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

func (s *Server) format(m Message) []byte {
	var b bytes.Buffer
	for _, h := range [][2]string{
		{"From", (&mail.Address{Name: m.Name, Address: s.from}).String()}, {"To", m.To},
		{"Subject", mime.BEncoding.Encode("utf-8", m.Subject)}, {"Date", time.Now().Format(time.RFC1123Z)},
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
	if err != nil {
		return fmt.Errorf("%w: %w", ErrServer, err)
	}
	defer c.Quit()
	err = transfer(c, m.To, s.format(m))
	if reply, ok := errors.AsType[*textproto.Error](err); ok && reply.Code >= 500 {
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

func (s *Server) logIn(c *smtp.Client) error {
	err := c.Hello(s.domain())
	if offered, _ := c.Extension("STARTTLS"); offered && s.startTLS {
		err = c.StartTLS(s.tls)
	}
	if err != nil || s.user == "" {
		return err
	}
	f, err := textfile.ReadRegular(s.passwordFile)
	if err != nil {
		return err
	}
	// PlainAuth refuses to send the password to another host without TLS.
	return c.Auth(smtp.PlainAuth("", s.user, strings.TrimRight(f.Text, "\r\n"), s.tls.ServerName))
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
