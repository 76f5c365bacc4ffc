package email

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"mime"
	"net/http/httptest"
	"net/mail"
	"net/textproto"
	"os"
	"strings"
	"testing"

	"eucad/api/sns/email/emailtest"
)

func TestSend(t *testing.T) {
	web := httptest.NewTLSServer(nil) // for its certificate
	web.Close()
	for _, scheme := range []string{"smtp", "smtps"} {
		server := emailtest.Start(t, web.TLS, scheme == "smtps")
		s, err := New(scheme+"://user@"+server.Address, "cloud@example.org", server.PasswordFile)
		if err != nil {
			t.Fatal(err)
		}
		s.startTLS = scheme == "smtp" // as for another host
		const body = "é\n.\nRCPT TO:<b@example.org>\n"
		send := func(to string, want error) {
			t.Helper()
			if err := s.Send(t.Context(), Message{To: to, Body: body}); !errors.Is(err, want) {
				t.Fatalf("%s: Send = %v, want %v", scheme, err, want)
			}
		}
		send("a@example.org", ErrServer) // the certificate is not trusted yet
		s.tls.RootCAs = x509.NewCertPool()
		s.tls.RootCAs.AddCert(web.Certificate())
		send("nobody@example.org", ErrRefused)
		send("a@example.org", nil)
		if m := <-server.Messages; m.Body != body || !m.TLS {
			t.Errorf("%s: the server got %+v", scheme, m)
		}
		server.OnlyLogin.Store(true)
		send("a@example.org", nil)
		if err := os.WriteFile(server.PasswordFile, []byte("wrong"), 0o600); err != nil {
			t.Fatal(err)
		}
		send("a@example.org", ErrServer)
	}
}

func TestSelfSignedRelay(t *testing.T) {
	web := httptest.NewTLSServer(nil)
	web.Close()
	server := emailtest.Start(t, web.TLS, false)
	s, err := New("smtp+insecure://"+server.Address, "Cloud <cloud@example.org>", "")
	if err != nil {
		t.Fatal(err)
	}
	s.startTLS = true
	const looksEncoded = "=?utf-8?q?hi=0D=0Athere?="
	for name, want := range map[string]string{"": "Cloud", looksEncoded: looksEncoded} {
		if err := s.Send(t.Context(), Message{To: "a@example.org", Name: name, Subject: name}); err != nil {
			t.Fatal(err)
		}
		m := <-server.Messages
		subject, _ := new(mime.WordDecoder).DecodeHeader(m.Get("Subject"))
		if from, err := mail.ParseAddress(m.Get("From")); err != nil || from.Name != want || subject != name || !m.TLS {
			t.Errorf("the server got %+v", m)
		}
	}
}

func TestRemoteRelayNeedsVerifiedTLS(t *testing.T) {
	web := httptest.NewTLSServer(nil)
	web.Close()
	for _, tt := range []struct {
		scheme string
		server *tls.Config
		want   string
	}{{"smtp", nil, "no STARTTLS"}, {"smtp", web.TLS, "add its CA"}, {insecure, nil, "<nil>"}} {
		server := emailtest.Start(t, tt.server, false)
		s, err := New(tt.scheme+"://"+server.Address, "cloud@example.org", "")
		if err != nil {
			t.Fatal(err)
		}
		s.startTLS = true // as for another host
		err = s.Send(t.Context(), Message{To: "a@example.org"})
		if !strings.Contains(fmt.Sprint(err), tt.want) || err != nil && len(server.Messages) > 0 {
			t.Errorf("%s: Send = %v with %d messages, want %q", tt.scheme, err, len(server.Messages), tt.want)
		}
	}
}

func TestClassify(t *testing.T) {
	for _, tt := range []struct {
		code int
		text string
		want error
	}{
		{554, "5.7.1 <helo@a.test>: Relay access denied", ErrPolicy},
		{454, "4.7.1 <helo@a.test>: Relay access denied", ErrPolicy},
		{504, "5.5.2 <cloud>: Helo command rejected", ErrPolicy},
		{550, "5.1.0 <cloud@a.test>: Sender address rejected", ErrPolicy},
		{550, "relay not permitted", ErrPolicy},
		{550, "5.1.1 <helo@a.test>: User unknown in relay recipient table", ErrRefused},
		{552, "5.3.4 Message too big", ErrRefused},
	} {
		if err := classify(&textproto.Error{Code: tt.code, Msg: tt.text}, "helo@a.test"); !errors.Is(err, tt.want) {
			t.Errorf("got %v, want %v", err, tt.want)
		}
	}
}

func TestBadSettings(t *testing.T) {
	const from = "a@example.org"
	for _, s := range [][3]string{{"mail:25", from, ""}, {"", from, ""}, {"smtp://mail", "", ""},
		{"smtp://u:p@mail", from, "file"}, {"smtp://u@mail", from, ""}, {"smtp://mail", from, "file"},
		{"smtp+insecure://u@mail", from, "file"}} {
		if _, err := New(s[0], s[1], s[2]); err == nil {
			t.Errorf("New(%q) succeeded", s)
		}
	}
}

func FuzzHeaders(f *testing.F) {
	for _, text := range []string{"é", "=?\n", "a\r\nBcc: b@example.org", "\n\n", `" <b@example.org>, "`, "a@b.c,d@e.f"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		m := Message{To: "a@example.org", Name: text, Subject: text, Body: text}
		if IsAddress(text) {
			m.To = text
		}
		raw := (&Server{from: "cloud@example.org"}).format(m)
		got, err := mail.ReadMessage(bytes.NewReader(raw))
		if err != nil {
			t.Fatal(err)
		}
		from, _ := got.Header.AddressList("From")
		to, _ := got.Header.AddressList("To")
		if len(got.Header) != 9 || len(from) > 1 || len(to) != 1 {
			t.Errorf("the headers have changed:\n%s", raw)
		}
	})
}
