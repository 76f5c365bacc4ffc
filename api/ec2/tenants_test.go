package ec2_test

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// BenchmarkTenants has alice, whom nobody limits, do to the cloud what she can,
// and tells how long bob's writes take meanwhile, beside how long they take when
// she does nothing.
func BenchmarkTenants(b *testing.B) {
	tagged := func(kind string) string {
		var form strings.Builder
		fmt.Fprintf(&form, "&TagSpecification.1.ResourceType=%s", kind)
		for n := range maxTags {
			fmt.Fprintf(&form, "&TagSpecification.1.Tag.%d.Key=k%[1]d&TagSpecification.1.Tag.%[1]d.Value=v", n+1)
		}
		return form.String()
	}
	var disks strings.Builder
	for n := range 21 {
		fmt.Fprintf(&disks, "&BlockDeviceMapping.%d.DeviceName=/dev/sd%c&BlockDeviceMapping.%[1]d.Ebs.VolumeSize=1", n+1,
			'f'+n)
	}
	const run = "Action=RunInstances&ImageId=ami-#1&InstanceType=t2.nano&MinCount=1&MaxCount=1000"
	for _, attack := range []struct {
		name    string
		clients int
		prepare func(c *site)
		form    func(c *site, n int64) string
	}{
		{"addresses of an empty pool", 8, (*site).emptyPool, func(*site, int64) string { return "Action=AllocateAddress" }},
		{"launches of a thousand", 2, nil, func(*site, int64) string { return run }},
		{"launches with 21 volumes and 50 tags each", 8, nil, func(*site, int64) string {
			return run + disks.String() + tagged("volume")
		}},
		{"launches that are not meant", 8, nil, func(*site, int64) string {
			return run + disks.String() + tagged("volume") + "&DryRun=true"
		}},
		{"a group of 10,000 rules", 8, (*site).fullGroup, func(c *site, n int64) string {
			return fmt.Sprintf("Action=UpdateSecurityGroupRuleDescriptionsIngress&GroupName=full&"+
				"SecurityGroupRuleDescription.1.SecurityGroupRuleId=%s&SecurityGroupRuleDescription.1.Description=%d",
				c.random["sgr-#one"], n)
		}},
		{"launches with user data", 8, nil, func(*site, int64) string {
			return run + "&UserData=" + strings.Repeat("YWFh", maxUserData/3)
		}},
		{"tags", 8, func(c *site) { c.addGroups(maxTagged) }, func(c *site, n int64) string {
			return c.tagGroups("Action=CreateTags", maxTagged, 10, n)
		}},
		{"all of many tags", 32, (*site).manyTags, func(*site, int64) string { return "Action=DescribeTags" }},
		{"key pairs", 16, nil, func(_ *site, n int64) string { return fmt.Sprint("Action=CreateKeyPair&KeyName=k", n) }},
		{"key pairs that are not meant", 16, nil, func(_ *site, n int64) string {
			return fmt.Sprint("Action=CreateKeyPair&DryRun=true&KeyName=k", n)
		}},
	} {
		b.Run(strings.ReplaceAll(attack.name, " ", "_"), func(b *testing.B) {
			c := newSite(b, func(o *sim.Options) { o.Config.PublicRange = netip.MustParsePrefix("198.18.0.0/18") })
			c.addNode(cloud.Node{Name: "big", Zone: "test-1a", CPUs: 1 << 24, MemoryMiB: 1 << 40, DiskGiB: 1 << 40})
			c.alone()
			vpc := c.vpcOf("bob")
			if attack.prepare != nil {
				attack.prepare(c)
			}
			idle := c.timeWrites("bob", vpc, full(500))
			var wg sync.WaitGroup
			var n atomic.Int64
			var stop atomic.Bool
			for range attack.clients {
				wg.Go(func() {
					for !stop.Load() {
						c.call("alice", attack.form(c, n.Add(1)))
					}
				})
			}
			c.timeWrites("bob", vpc, full(100)) // she has begun
			b.ResetTimer()
			busy := c.timeWrites("bob", vpc, b.N)
			b.StopTimer()
			stop.Store(true)
			wg.Wait()
			us := func(d time.Duration) float64 { return float64(d.Microseconds()) }
			b.ReportMetric(us(idle[len(idle)/2]), "µs-idle-median")
			b.ReportMetric(us(idle[len(idle)*99/100]), "µs-idle-p99")
			b.ReportMetric(us(busy[len(busy)/2]), "µs-median")
			b.ReportMetric(us(busy[len(busy)*99/100]), "µs-p99")
			b.ReportMetric(float64(busy[len(busy)/2])/float64(idle[len(idle)/2]), "x-idle")
			b.ReportMetric(0, "ns/op") // it says the same
		})
	}
}

// timeWrites has an account write n times, now and then, and returns how long each
// took, sorted. Who wrote again at once would come upon each long wait once only.
func (c *site) timeWrites(who, vpc string, n int) []time.Duration {
	took := make([]time.Duration, n)
	for i := range took {
		time.Sleep(rand.N(10 * time.Millisecond))
		start := time.Now()
		code, body := c.call(who, fmt.Sprintf("Action=CreateTags&ResourceId.1=%s&Tag.1.Key=k&Tag.1.Value=%d", vpc, i))
		if code != http.StatusOK {
			c.t.Fatal(body)
		}
		took[i] = time.Since(start)
	}
	slices.Sort(took)
	return took
}

func (c *site) vpcOf(who string) (id string) {
	c.write(func(tx store.Tx) error {
		v, err := ec2.DefaultVpc(c.ctx(), tx.Rx, c.account[who])
		id = v.ID
		return err
	})
	return id
}

// emptyPool gives alice all public addresses.
func (c *site) emptyPool() {
	c.write(func(tx store.Tx) error {
		for {
			ip, err := ec2.FreePublicIP(c.ctx(), tx, cloud.PublicRange{Prefix: c.opt.Config.PublicRange})
			if cloud.FaultCode(err) == cloud.NoAddressLeft {
				return nil
			}
			if err != nil {
				return err
			}
			if err := ec2.Addresses.Add(c.ctx(), tx, cloud.Address{ID: cloud.NewID("eipalloc"),
				AccountID: c.account["alice"], IP: ip}); err != nil {
				return err
			}
		}
	})
}

// addGroups makes n groups of alice's: sg-#t0 and so on.
func (c *site) addGroups(n int) {
	vpc := c.vpcOf("alice")
	c.write(func(tx store.Tx) error {
		for i := range n {
			g := cloud.Group{ID: cloud.NewID("sg"), AccountID: c.account["alice"], Name: fmt.Sprint(i), VpcID: vpc}
			c.name(g.ID, fmt.Sprint("sg-#t", i))
			if err := ec2.Groups.Add(c.ctx(), tx, g); err != nil {
				return err
			}
		}
		return nil
	})
}

// manyTags gives alice 50,000 tags.
func (c *site) manyTags() {
	c.addGroups(maxTagged)
	for first := range maxTags / 10 {
		c.write(func(tx store.Tx) error {
			for i := range maxTagged {
				for n := range 10 {
					if err := tx.PutTag(c.ctx(), c.account["alice"], cloud.Tag{ResourceID: c.random[fmt.Sprint("sg-#t", i)],
						Key: fmt.Sprint(first, n), Value: "v"}); err != nil {
						return err
					}
				}
			}
			return nil
		})
	}
}

// tagGroups returns a request about so many of those groups, with so many tags.
func (c *site) tagGroups(form string, groups, tags int, value int64) string {
	var b strings.Builder
	b.WriteString(form)
	for i := range groups {
		fmt.Fprintf(&b, "&ResourceId.%d=%s", i+1, c.random[fmt.Sprint("sg-#t", i)])
	}
	for i := range tags {
		fmt.Fprintf(&b, "&Tag.%d.Key=k%[1]d&Tag.%[1]d.Value=%d", i+1, value)
	}
	return b.String()
}

// fullGroup makes a group of alice's with as many rules as there can be.
func (c *site) fullGroup() {
	vpc := c.vpcOf("alice")
	c.write(func(tx store.Tx) error {
		g := cloud.Group{ID: cloud.NewID("sg"), AccountID: c.account["alice"], Name: "full", Description: "full", VpcID: vpc}
		for n := range 10_000 {
			g.Rules = append(g.Rules, cloud.Rule{ID: cloud.NewID("sgr"), Protocol: 6, From: n, To: n,
				CIDR: netip.MustParsePrefix("192.0.2.0/24")})
		}
		c.name(g.Rules[0].ID, "sgr-#one")
		return ec2.Groups.Add(c.ctx(), tx, g)
	})
}
