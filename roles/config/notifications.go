package config

import "net/netip"

// Notifications say where SNS may deliver messages, and where findings go.
type Notifications struct {
	Operators string // mail addresses and URLs, separated by commas; the URLs are secrets

	// Reach has the networks that HTTP subscriptions and OpenID Connect providers may use beyond those that guests may.
	Reach []netip.Prefix

	SMTP             string // URL of the mail server; with "", email subscriptions stay pending
	SMTPFrom         string // the sender's address
	SMTPPasswordFile string // read for each message
}
