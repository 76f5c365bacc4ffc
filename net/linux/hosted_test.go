package linux_test

import (
	"context"
	"errors"
	"testing"

	"github.com/miekg/dns"

	"eucad/net/dns/record"
	"eucad/net/linux"
	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/route53"
)

// Of two VPCs on one host, one resolves a private zone, and both a public zone that only their account sees.
func TestHostedZones(t *testing.T) {
	r := newRegion(t, 1, plan.Edge, false, func(_ *region, o *linux.Options) { o.Resolver = worldDNS })
	first, second := r.dualVpc(0), r.dualVpc(1)
	for _, z := range []route53.Zone{{Name: "corp.", Private: true, Vpcs: []string{first.id}}, {Name: "shop."}} {
		r.write(func(ctx context.Context, tx store.Tx) error {
			z.AccountID = r.account
			site := cloud.Site{Domain: "example.net"}
			return errors.Join(z.Create(ctx, tx, site), z.Apply(ctx, tx, site, []route53.Edit{{Action: route53.Create,
				Set: record.Set{Name: "www." + z.Name, Type: "CNAME", Values: []string{"old.example"}}}}))
		})
	}
	inside, _ := first.launchDual(0, "")
	outside, _ := second.launchDual(0, "")
	inside.resolves("10.0.0.2", "www.corp", dns.TypeA, "old.example.", "203.0.113.9")
	outside.resolves("10.1.0.2", "www.shop", dns.TypeA, "old.example.", "203.0.113.9")
	outside.resolves("10.1.0.2", "www.corp", dns.TypeA)
}
