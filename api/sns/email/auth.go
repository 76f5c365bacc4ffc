package email

import (
	"errors"
	"fmt"
	"net/smtp"
	"slices"
	"strings"

	"eucad/store/base/textfile"
)

// CheckPassword returns why the password cannot be read. s may be nil.
func (s *Server) CheckPassword() (err error) {
	if s != nil && s.passwordFile != "" {
		_, err = s.password()
	}
	return err
}

func (s *Server) password() (string, error) {
	f, err := textfile.ReadRegular(s.passwordFile)
	if err != nil {
		return "", err
	}
	if password := strings.TrimRight(f.Text, "\r\n"); password != "" {
		return password, nil
	}
	return "", fmt.Errorf("%s is empty", s.passwordFile)
}

func (s *Server) logIn(c *smtp.Client) error {
	err := c.Hello(s.domain())
	switch offered, _ := c.Extension("STARTTLS"); {
	case err != nil || !s.startTLS:
	case offered:
		err = c.StartTLS(s.tls)
	case !s.tls.InsecureSkipVerify:
		err = errors.New("it offers no STARTTLS; try port 587 or smtps://, or " + useInsecure)
	}
	if err != nil || s.user == "" {
		return err
	}
	password, err := s.password()
	if err != nil {
		return err
	}
	return c.Auth(&passwordAuth{unsent: []string{s.user, password}})
}

// passwordAuth is PLAIN, or LOGIN for a server that lacks it.
type passwordAuth struct{ unsent []string }

func (a *passwordAuth) Start(server *smtp.ServerInfo) (string, []byte, error) {
	offers := func(name string) bool {
		return slices.ContainsFunc(server.Auth, func(offer string) bool { return strings.EqualFold(offer, name) })
	}
	switch {
	case offers("PLAIN") || len(server.Auth) == 0:
		response := "\x00" + strings.Join(a.unsent, "\x00")
		a.unsent = nil
		return "PLAIN", []byte(response), nil
	case offers("LOGIN"):
		return "LOGIN", nil, nil
	}
	return "", nil, fmt.Errorf("it offers %q, but neither PLAIN nor LOGIN; send through a local relay", server.Auth)
}

func (a *passwordAuth) Next(_ []byte, more bool) ([]byte, error) {
	if !more {
		return nil, nil
	}
	if len(a.unsent) == 0 {
		return nil, errors.New("it asks for more than a user and a password")
	}
	response := a.unsent[0]
	a.unsent = a.unsent[1:]
	return []byte(response), nil
}
