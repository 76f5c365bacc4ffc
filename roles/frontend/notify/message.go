package notify

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/url"
	"strings"
	"time"

	"eucad/api/admin"
	"eucad/roles/config"
)

// A message has some events. As JSON, it is the body of a POST.
type message struct {
	ID       string  `json:"id"` // the same in a retry with the same events
	Cloud    string  `json:"cloud"`
	Summary  string  `json:"summary"`
	Findings []Event `json:"findings"`
	Omitted  int     `json:"omitted,omitempty"`

	// Text is the member that the incoming webhooks of Slack and Mattermost show.
	Text string `json:"text"`
}

// CloudName returns the name of a cloud in messages: its region and the host of its API.
func CloudName(c config.Config) string {
	u, err := url.Parse(c.Endpoint)
	if err != nil || u.Hostname() == "" {
		return c.Region
	}
	return c.Region + " at " + u.Hostname()
}

// chatText keeps a chat server from finding links, mentions and the end of the code block in tenants' text.
var chatText = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;", "`", "'")

func newMessage(cloud string, b backlog) message {
	counts := map[string]int64{}
	for _, e := range b.Events {
		counts[e.label()]++
	}
	m := message{Cloud: cloud, Findings: b.Events, Omitted: b.Omitted,
		Summary: fmt.Sprintf("[eucad] %s: %s", cloud, admin.Counts(counts))}
	content, _ := json.Marshal(m) // strings and times cannot fail
	m.ID = fmt.Sprintf("%.16x", sha256.Sum256(content))
	m.Text = m.Summary + "\n```\n" + chatText.Replace(m.body()) + "```"
	return m
}

func (e Event) label() string {
	if e.State == stateResolved {
		return stateResolved
	}
	return string(e.Severity)
}

// body returns the message as plain text.
func (m message) body() string {
	var b strings.Builder
	for _, e := range m.Findings {
		text := admin.Finding{Host: e.Host, What: e.What}.Text()
		if e.State == stateResolved {
			text = "No longer true: " + text
		}
		fmt.Fprintf(&b, "%s at %s UTC\n  %s\n", strings.ToUpper(e.label()), e.Time.UTC().Format(time.DateTime), text)
		if e.Fix != "" {
			fmt.Fprintf(&b, "  Fix: %s\n", e.Fix)
		}
		b.WriteString("\n")
	}
	if m.Omitted > 0 {
		fmt.Fprintf(&b, "%s left out. ", admin.Plural(m.Omitted, "more change"))
	}
	b.WriteString("For the current state, run eucad status on the front end.\n")
	return b.String()
}
