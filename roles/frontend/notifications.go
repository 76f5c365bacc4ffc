package frontend

import (
	"cmp"

	"eucad/api/sns"
	"eucad/api/sns/email"
	"eucad/api/sns/webhook"
	"eucad/net/outbound"
)

// outside returns how SNS reaches HTTP and email endpoints.
func (f *FrontEnd) outside() (sns.Outside, error) {
	n := f.cfg.Notifications
	mail, err := email.New(n.SMTP, n.SMTPFrom, n.SMTPPasswordFile)
	return sns.Outside{Web: webhook.Client{Guard: outbound.Guard{Reach: f.TenantReach}}, Mail: mail}, err
}

// TenantReach returns where the front end may connect for tenants. It implements outbound.Guard.Reach.
func (f *FrontEnd) TenantReach() (outbound.Reach, error) {
	r, unknown := f.Sender.Reach()
	r.All, r.Allowed, r.Opened = f.cfg.ReachAll, f.cfg.Reach, f.cfg.Notifications.Reach
	r.Hosts = append(r.Hosts, f.cfg.Site.API.Addr())
	for _, api := range f.Hosts.OtherAPIs() {
		r.Hosts = append(r.Hosts, api.Addr())
	}
	var err error
	r.Attached, err = outbound.Attached()
	return r, cmp.Or(unknown, err)
}
