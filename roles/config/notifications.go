package config

import "net/netip"

// Notifications say where SNS may deliver messages.
type Notifications struct {
	// Reach has the networks that HTTP subscriptions and OpenID Connect providers may use beyond those that guests may.
	Reach []netip.Prefix

	SMTP             string // URL of the mail server; with "", email subscriptions stay pending
	SMTPFrom         string // the sender's address
	SMTPPasswordFile string // read for each message
}
