package notify

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"eucad/api/sns/email"
	"eucad/net/outbound"
	"eucad/roles/config"
)

const postTimeout = 15 * time.Second

// A destination is one entry of --notify. A URL's path, query and password are secrets, so only its host is shown.
type destination struct {
	id     string // under which its backlog is stored
	name   string
	fix    string
	secret string
	send   func(context.Context, message) error
}

// Check returns what is wrong with --notify.
func Check(c config.Notifications) error {
	_, err := destinations(c)
	return err
}

func destinations(c config.Notifications) (all []destination, _ error) {
	server, err := email.New(c.SMTP, c.SMTPFrom, c.SMTPPasswordFile)
	if err != nil {
		return nil, err
	}
	for i, entry := range strings.Fields(strings.ReplaceAll(c.Operators, ",", " ")) {
		var d destination
		address := strings.TrimPrefix(entry, "mailto:")
		switch u, err := url.Parse(entry); {
		case email.IsAddress(address) && server == nil:
			return nil, fmt.Errorf("--notify %s needs a mail server: set --smtp and --smtp-from", address)
		case email.IsAddress(address):
			d = mailbox(server, address)
		case err == nil && (u.Scheme == "https" || u.Scheme == "http") && u.Hostname() != "":
			d = webhook(u)
			d.name = fmt.Sprintf("%s (entry %d of --notify)", d.name, i+1)
		default: // it may be a mistyped secret
			return nil, fmt.Errorf("entry %d of --notify must be an address such as ops@example.org, or an http or "+
				"https URL; separate entries with commas", i+1)
		}
		d.id = fmt.Sprintf("%.16x", sha256.Sum256([]byte(address)))
		if !slices.ContainsFunc(all, func(other destination) bool { return other.id == d.id }) {
			all = append(all, d)
		}
	}
	return all, nil
}

func mailbox(server *email.Server, address string) destination {
	return destination{name: address, fix: "check the mail server, --smtp and --notify",
		send: func(ctx context.Context, m message) error {
			return server.Send(ctx, email.Message{ID: m.ID, To: address, Subject: m.Summary, Body: m.body()})
		}}
}

func webhook(u *url.URL) destination {
	client := &http.Client{Timeout: postTimeout,
		Transport: &http.Transport{Proxy: outbound.ProxyFor, DisableKeepAlives: true},
		// After a redirect, the client would send a GET without the message, and report success.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	return destination{name: u.Scheme + "://" + u.Host, fix: "check that server and --notify",
		secret: u.String(),
		send:   func(ctx context.Context, m message) error { return post(ctx, client, u, m) }}
}

func post(ctx context.Context, client *http.Client, u *url.URL, m message) error {
	body, err := json.Marshal(m)
	if err != nil {
		return err
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, u.String(), bytes.NewReader(body))
	if err != nil {
		return withoutURL(err)
	}
	r.Header.Set("Content-Type", "application/json")
	response, err := client.Do(r)
	if err != nil {
		return withoutURL(err)
	}
	response.Body.Close()
	if response.StatusCode/100 != 2 {
		return fmt.Errorf("the server answered with status %d", response.StatusCode)
	}
	return nil
}

func withoutURL(err error) error {
	if e, ok := errors.AsType[*url.Error](err); ok {
		return e.Err
	}
	return err
}
