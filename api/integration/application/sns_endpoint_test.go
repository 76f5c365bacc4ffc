package application

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"eucad/api/service/servicetest"
	"eucad/api/sns/email/emailtest"
	"eucad/net/fabric"
	"eucad/roles/config"
	"eucad/roles/plan"
	"eucad/roles/sim"
	"eucad/scripts/tier"
	"eucad/store/cloud"
)

func next[T any](t *testing.T, c chan T) T {
	t.Helper()
	tier.WaitUntil(t, "a delivery", func() bool { return len(c) > 0 })
	return <-c
}

func TestHTTPSubscription(t *testing.T) {
	t.Parallel()
	type post struct {
		http.Header
		body string
	}
	posts := make(chan post, 20)
	endpoint := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		posts <- post{r.Header, string(body)}
		status, _ := strconv.Atoi(string(body)) // a raw message chooses the answer
		w.WriteHeader(cmp.Or(status, http.StatusOK))
	}))
	defer endpoint.Close()
	newMessagingSite(t).topic("a").subscribe("http", endpoint.URL).Fails(unauthorized, "--sns-reach")
	s := newMessagingSite(t, servicetest.OpenLoopback)
	p := s.topic("a", "SignatureVersion", "2",
		"DeliveryPolicy", `{"http": {"defaultHealthyRetryPolicy": {"numRetries": 2, "numNoDelayRetries": 2}}}`)
	dead := p.inbox("dead")
	p.subscribe("https", endpoint.URL).Fails(badParameter)
	p.subscribe("http", endpoint.URL, "RedrivePolicy", `{"deadLetterTargetArn": "`+dead.arn+`"}`,
		"DeliveryPolicy", `{"requestPolicy": {"headerContentType": "application/json"}}`).OK("pending confirmation")
	sub := s.visit(s.verify(next(t, posts).body, "SubscriptionConfirmation")["SubscribeURL"]).OK().Field("SubscriptionArn")

	p.publish("hello").OK()
	got := next(t, posts)
	s.equal("the headers", got.Get("X-Amz-Sns-Subscription-Arn")+got.Get("Content-Type"), sub+"application/json")
	s.visit(s.verify(got.body, "Notification")["UnsubscribeURL"]).OK()
	p.publish("missed").OK()
	s.visit(s.verify(next(t, posts).body, "UnsubscribeConfirmation")["SubscribeURL"]).OK(sub)

	s.Root.Query("sns:SetSubscriptionAttributes", "SubscriptionArn", sub, "AttributeName", "RawMessageDelivery",
		"AttributeValue", "true").OK()
	for status, attempts := range map[string]int{"503": 3, "429": 3, "404": 1} {
		p.publish(status).OK()
		tier.WaitUntil(t, "the last attempt", func() bool { return s.rows("delivery") == 0 })
		dead.want(status)
		s.equal("the attempts after "+status, len(posts), attempts)
		for range attempts {
			s.equal("the body", (<-posts).body, status)
		}
	}

	p.subscribe("https", strings.Replace(endpoint.URL, "http://", "https://user:hunter2@", 1)).OK()
	p.call("ListSubscriptionsByTopic").OK("user:****@")
	s.equal("the password is on disk", s.stores("hunter2"), false)
}

// This only asks the front end's rule, and makes no connection. Package outbound tests that the rule is applied.
func TestTenantReach(t *testing.T) {
	play(t, func(s *messagingSite) {
		node := sim.Node("n", "test-1a", cloud.Capacity{CPUs: 1, MemoryMiB: 1024, DiskGiB: 1}, config.Default().Overcommit)
		_, err := s.AddHosts(s.t.Context(), sim.HostOptions{Node: node})
		s.Must(err)
		s.Must(s.FrontEnd().Sender.ReportDNS(s.t.Context(), "n", false,
			plan.DNSReport{Addrs: []netip.Addr{netip.MustParseAddr("203.0.113.2")}}))
		for range 2 {
			sleep(1)
			reach, err := s.FrontEnd().TenantReach()
			s.Must(err)
			for addr, want := range map[string]bool{"203.0.113.2": false, "203.0.113.3": true,
				"127.0.0.2": false, "::1": false, "0.0.0.0": false, "169.254.0.1": false, "fe80::1": false,
				fabric.Transit.Addr().Next().String(): false, "198.18.200.5": true, "10.77.0.2": false} {
				s.equal("whether "+addr+" is allowed", reach.Allows(netip.MustParseAddr(addr)), want)
			}
			s.restart() // a simulated host does not repeat the report
		}
	})
}

func TestEmailSubscription(t *testing.T) {
	t.Parallel()
	server := emailtest.Start(t, nil, false)
	s := newMessagingSite(t, func(o *sim.Options) {
		o.Config.Notifications = config.Notifications{SMTP: "smtp://user@" + server.Address, SMTPFrom: "cloud@example.org",
			SMTPPasswordFile: server.PasswordFile}
	})
	s.ahead.Store(int64(time.Until(time.Now().Truncate(time.Hour).Add(time.Hour)))) // a whole hour is left
	s.limit("emails-per-hour", 2)
	p := s.topic("a", "DisplayName", "Shop")
	p.subscribe("email", "a@example.org\r\nBcc: b@example.org").Fails(badParameter)
	p.subscribe("email", "a@example.org").OK()
	link := regexp.MustCompile(`http://\S+`)
	s.visit(link.FindString(next(t, server.Messages).Body)).OK()
	p.publish("first", "Subject", "Hello").OK()
	m := next(t, server.Messages)
	s.equal("the email", []string{m.Recipient, m.Get("From"), m.Get("Subject"), m.Body[:5]},
		`[<a@example.org> "Shop" <cloud@example.org> Hello first]`)

	p.publish("second").OK()
	tier.WaitUntil(t, "the limit", func() bool { return s.rows("delivery")+s.rows("delivery WHERE attempts = 0") == 1 })
	s.equal("the emails beyond the limit", len(server.Messages), 0)
	s.ahead.Add(int64(time.Hour + time.Minute))
	s.restart()
	s.visit(link.FindString(next(t, server.Messages).Body)).OK()
	s.equal("the subject", next(t, server.Messages).Get("Subject"), "You have unsubscribed")
}

func TestMailTroubles(t *testing.T) {
	t.Parallel()
	server := emailtest.Start(t, nil, false)
	password := server.PasswordFile + "-later"
	s := newMessagingSite(t, func(o *sim.Options) {
		o.Config.Notifications = config.Notifications{SMTP: "smtp://user@" + server.Address, SMTPFrom: "cloud@example.org",
			SMTPPasswordFile: password}
	})
	await := func(text string, want bool) {
		t.Helper()
		tier.WaitUntil(t, text, func() bool {
			return strings.Contains(fmt.Sprint(s.FrontEnd().DB().Troubles().All()), text) == want
		})
	}
	await("--smtp-password-file", true)
	s.Must(os.Rename(server.PasswordFile, password))
	server.DenyRelay.Store(true)
	s.topic("a").subscribe("email", "a@example.org").OK()
	await("Relay access denied", true)
	server.DenyRelay.Store(false)
	s.equal("the recipient of the retry", next(t, server.Messages).Recipient, "<a@example.org>")
	await("Relay access denied", false)
}
