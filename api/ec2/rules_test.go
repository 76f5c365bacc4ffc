package ec2_test

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"eucad/api/ec2/group"
	"eucad/scripts/tier"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// TestManyRules fills a group up to its limit, as many as one request can hold at a time.
func TestManyRules(t *testing.T) {
	t.Parallel()
	play(t, testManyRules)
}

func testManyRules(t *testing.T, c *site) {
	c.must("Action=CreateSecurityGroup&GroupName=big&GroupDescription=x")
	const step = 2000
	most := 10_000
	if !tier.Full() {
		most = step
		if err := commands["limit"](c, []string{"alice", fmt.Sprint(cloud.QuotaRules, "=", most)}); err != nil {
			t.Fatal(err)
		}
	}
	form := func(first, n int) string {
		var b strings.Builder
		b.WriteString(
			"Action=AuthorizeSecurityGroupIngress&GroupId=sg-#1&IpPermissions.1.IpProtocol=tcp" +
				"&IpPermissions.1.FromPort=443&IpPermissions.1.ToPort=443",
		)
		for i := range n {
			fmt.Fprintf(&b, "&IpPermissions.1.IpRanges.%d.CidrIp=10.%d.%d.0/24", i+1, (first+i)/256, (first+i)%256)
		}
		return b.String()
	}
	for first := 0; first < most; first += step {
		c.must(form(first, step))
	}
	if _, body := c.call("alice", form(most, 1)); !strings.Contains(body,
		"<Code>RulesPerSecurityGroupLimitExceeded</Code>") {
		t.Errorf("one more than %d: %s", most, body)
	}
	if body := c.must("Action=DescribeSecurityGroups&GroupId.1=sg-#1"); strings.Count(body, "<cidrIp>10.") != most {
		t.Errorf("the group shows %d rules, want %d", strings.Count(body, "<cidrIp>10."), most)
	}
	seen := map[string]bool{}
	next := ""
	for pages := 1; ; pages++ {
		_, body := c.call(
			"alice", "Action=DescribeSecurityGroupRules&Filter.1.Name=group-id&Filter.1.Value.1=sg-#1&MaxResults=999"+next,
		)
		for _, part := range strings.Split(body, "<securityGroupRuleId>")[1:] {
			id, _, _ := strings.Cut(part, "<")
			if seen[id] {
				t.Fatalf("rule %s is on two pages", id)
			}
			seen[id] = true
		}
		_, token, more := strings.Cut(body, "<nextToken>")
		if !more {
			if want := most/999 + 1; pages != want {
				t.Errorf("%d pages, want %d", pages, want)
			}
			break
		}
		token, _, _ = strings.Cut(token, "<")
		next = "&NextToken=" + token
	}
	if len(seen) != most+1 { // and the egress rule
		t.Errorf("pages have %d rules, want %d", len(seen), most+1)
	}
	c.must(strings.Replace(form(0, 2), "Authorize", "Revoke", 1))
	c.must(form(most, 2))
}

// BenchmarkAuthorize measures a change of a group of many rules, up to durable.
func BenchmarkAuthorize(b *testing.B) {
	for _, n := range []int{10, 10_000 - 1} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			c := newSite(b)
			c.must("Action=CreateSecurityGroup&GroupName=big&GroupDescription=x")
			c.write(func(tx store.Tx) error {
				list, err := ec2.Groups.List(c.ctx(), tx, c.account["alice"], c.random["sg-#1"])
				if err != nil {
					return err
				}
				g := list[0]
				for i := range n {
					g.Rules = append(g.Rules, cloud.Rule{ID: cloud.NewID("sgr"), Protocol: group.TCP, From: 443, To: 443,
						CIDR: netip.PrefixFrom(netip.AddrFrom4([4]byte{10, byte(i >> 8), byte(i), 0}), 24)})
				}
				return ec2.Groups.Put(c.ctx(), tx, g)
			})
			c.alone()
			rule := "&GroupId=sg-#1&IpProtocol=udp&FromPort=53&ToPort=53&CidrIp=0.0.0.0/0"
			for b.Loop() {
				c.must("Action=AuthorizeSecurityGroupIngress" + rule)
				b.StopTimer()
				c.must("Action=RevokeSecurityGroupIngress" + rule)
				b.StartTimer()
			}
		})
	}
}
