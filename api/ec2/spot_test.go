package ec2_test

import (
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/place"
	"eucad/store/module/ec2"
)

// A c5.xlarge takes all the memory of n1, which is the only node of its zone.
const (
	fillZone    = "Action=RunInstances&ImageId=ami-#1&MinCount=1&MaxCount=1&InstanceType=c5.xlarge" + inFirstZone
	inFirstZone = "&Placement.AvailabilityZone=test-1a"
	asSpot      = "&InstanceMarketOptions.MarketType=spot"
	spotOption  = "&InstanceMarketOptions.SpotOptions."
	spotStops   = asSpot + spotOption + "SpotInstanceType=persistent" + spotOption + "InstanceInterruptionBehavior=stop"
	requestZone = "Action=RequestSpotInstances&LaunchSpecification.ImageId=ami-#1" +
		"&LaunchSpecification.InstanceType=c5.xlarge&LaunchSpecification.Placement.AvailabilityZone=test-1a"
)

// A spotSite is a site whose nodes work without being asked to.
type spotSite struct{ *site }

func playSpot(t *testing.T, test func(t *testing.T, c spotSite), change ...func(*sim.Options)) {
	t.Parallel()
	play(t, func(t *testing.T, c *site) {
		c.cloud.Release()
		test(t, spotSite{c})
	}, change...)
}

func (c spotSite) pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func (c spotSite) restart() {
	c.t.Helper()
	if err := c.cloud.Stop(); err != nil {
		c.t.Fatal(err)
	}
	c.open()
	synctest.Wait()
}

// values returns the texts of the named elements of alice's answer, in its order.
func (c spotSite) values(form, names string) string {
	c.t.Helper()
	var all []string
	for _, m := range regexp.MustCompile(`<(?:`+names+`)>([^<]+)<`).FindAllStringSubmatch(c.must(form), -1) {
		all = append(all, m[1])
	}
	return strings.Join(all, " ")
}

// wantRequest checks the state, status and instance of a request.
func (c spotSite) wantRequest(id, want string) {
	c.t.Helper()
	form := "Action=DescribeSpotInstanceRequests&SpotInstanceRequestId.1=" + id
	got := strings.TrimSpace(c.values(form, "state") + " " + strings.Fields(c.values(form, "code"))[0] + " " +
		c.values(form, "instanceId"))
	if got != want {
		c.t.Fatalf("%s is %q, want %q", id, got, want)
	}
}

// wantStates checks the states of all instances, oldest first.
func (c spotSite) wantStates(want string) {
	c.t.Helper()
	if got := c.values("Action=DescribeInstances", "name"); got != want {
		c.t.Fatalf("the instances are %q, want %q", got, want)
	}
}

func (c spotSite) wantRefused(form, code string) {
	c.t.Helper()
	if _, body := c.call("alice", form); !strings.Contains(body, "<Code>"+code+"<") {
		c.t.Fatalf("%s: %s\nwant %s", form, body, code)
	}
}

func (c spotSite) wantReason(id, want string) {
	c.t.Helper()
	if got := c.must("Action=DescribeInstances&InstanceId.1=" + id); !strings.Contains(got, "<code>"+want+"<") {
		c.t.Fatalf("%s lacks the reason %s: %s", id, want, got)
	}
}

func TestSpotInstanceIsPreemptedAfterItsNotice(t *testing.T) {
	playSpot(t, func(t *testing.T, c spotSite) {
		c.must(fillZone + asSpot)
		c.pass(10 * time.Second)
		c.wantRefused(fillZone+asSpot, "InsufficientInstanceCapacity") // Spot does not preempt Spot
		c.wantRequest("sir-#1", "active fulfilled i-#1")

		c.must(fillZone)
		c.pass(cloud.SpotNotice - time.Second)
		c.wantRequest("sir-#1", "active marked-for-termination i-#1")
		c.wantStates("running pending")

		c.pass(30 * time.Second)
		c.wantStates("terminated running")
		c.wantReason("i-#1", "Server.SpotInstanceTermination")
		c.wantRequest("sir-#1", "closed instance-terminated-no-capacity i-#1")

		// Moving the request back in time spares the test four hours of timers.
		c.write(func(tx store.Tx) error {
			r, _, _ := ec2.SpotRequests.Find(c.ctx(), tx, c.random["sir-#1"])
			r.Updated = tx.Now().Add(time.Minute - cloud.SpotRetention)
			return ec2.SpotRequests.Put(c.ctx(), tx, r)
		})
		c.pass(50 * time.Second)
		c.wantRequest("sir-#1", "closed instance-terminated-no-capacity i-#1")
		c.pass(20 * time.Second)
		c.wantRefused("Action=DescribeSpotInstanceRequests&SpotInstanceRequestId.1=sir-#1",
			"InvalidSpotInstanceRequestID.NotFound")
	})
}

func TestSpotInstanceStopsAndStartsAgain(t *testing.T) {
	playSpot(t, func(t *testing.T, c spotSite) {
		c.must(fillZone + spotStops)
		c.pass(10 * time.Second)
		c.must(fillZone)
		c.wantRequest("sir-#1", "active marked-for-stop i-#1")
		c.pass(cloud.SpotNotice + 30*time.Second)
		c.wantStates("stopped running")
		c.wantReason("i-#1", "Server.SpotInstanceShutdown")
		c.wantRequest("sir-#1", "disabled instance-stopped-no-capacity i-#1")
		c.wantRefused("Action=StartInstances&InstanceId.1=i-#1", "IncorrectSpotRequestState")

		c.must("Action=TerminateInstances&InstanceId.1=i-#2")
		c.pass(30 * time.Second)
		c.wantStates("running terminated")
		c.wantRequest("sir-#1", "active fulfilled i-#1")

		// An instance that its owner stops stays stopped, until the request is cancelled.
		c.must("Action=StopInstances&InstanceId.1=i-#1")
		c.pass(30 * time.Second)
		c.wantRequest("sir-#1", "disabled instance-stopped-by-user i-#1")
		c.must("Action=CancelSpotInstanceRequests&SpotInstanceRequestId.1=sir-#1")
		c.pass(30 * time.Second)
		c.wantStates("terminated terminated")
		c.wantRequest("sir-#1", "cancelled instance-terminated-by-service i-#1")
	})
}

// A guest that shuts down during its notice period was interrupted, and not stopped by its owner.
func TestSpotGuestShutsDownEarly(t *testing.T) {
	playSpot(t, func(t *testing.T, c spotSite) {
		c.must(strings.Replace(fillZone, "c5.xlarge", "c5.large", 1) + spotStops)
		c.must(strings.Replace(requestZone, "c5.xlarge", "c5.large", 1) + "&Type=persistent")
		c.pass(10 * time.Second)
		c.wantRequest("sir-#2", "active fulfilled i-#2")
		c.must(fillZone)
		c.pass(10 * time.Second)
		for _, id := range []string{"i-#1", "i-#2"} {
			c.cloud.Host("n1").Driver.ShutDown(c.random[id])
		}
		c.pass(30 * time.Second)
		c.wantStates("stopped terminated running")
		c.wantRequest("sir-#1", "disabled instance-stopped-no-capacity i-#1")
		c.wantRequest("sir-#2", "open capacity-not-available")
	})
}

// What an operator stops is neither terminated nor started again, whatever becomes of its request.
func TestSpotInstanceStoppedByOperatorStays(t *testing.T) {
	playSpot(t, func(t *testing.T, c spotSite) {
		run := strings.Replace(fillZone, "c5.xlarge", "t2.nano", 1)
		c.must(run + asSpot)
		c.must(run + spotStops)
		c.must(run + spotStops)
		c.pass(10 * time.Second)
		c.write(func(tx store.Tx) error {
			all, err := ec2.Instances.All(c.ctx(), tx)
			for _, i := range all {
				err = errors.Join(err, ec2.StopInstance(c.ctx(), tx, &i, false, &cloud.StateReason{Code: "Server.ScheduledStop"}))
			}
			return err
		})
		c.pass(20 * time.Second)
		c.must("Action=CancelSpotInstanceRequests&SpotInstanceRequestId.1=sir-#3")
		c.pass(20 * time.Second)
		c.wantStates("stopped stopped stopped")
		c.must("Action=StartInstances&InstanceId.1=i-#1&InstanceId.2=i-#2&InstanceId.3=i-#3")
		c.pass(10 * time.Second)
		c.wantStates("running running running")
		c.wantRequest("sir-#1", "active fulfilled i-#1")
		c.wantRequest("sir-#3", "cancelled request-canceled-and-instance-running i-#3")
	})
}

// A failover clears the notice, but must not let an instance run above its maximum price.
func TestSpotPriceIsRecheckedAfterFailover(t *testing.T) {
	playSpot(t, func(t *testing.T, c spotSite) {
		c.must(fillZone + asSpot + spotOption + "MaxPrice=0.1")
		c.addNode(cloud.Node{Name: "n3", Zone: "test-1a", CPUs: 8, MemoryMiB: 8192, DiskGiB: 100})
		c.pass(10 * time.Second)
		c.write(func(tx store.Tx) error {
			err := ec2.SetSpotPrice(c.ctx(), tx, ec2.SpotPrice{Type: "c5.xlarge", Zone: "test-1a", Price: 0.2, OnDemand: 1})
			i, _, _ := ec2.Instances.Find(c.ctx(), tx, c.random["i-#1"])
			choice, placeErr := ec2.PlaceElsewhere(c.ctx(), tx, &i, place.DefaultPolicy)
			if err := errors.Join(err, placeErr); err != nil {
				return err
			}
			return ec2.StartAgain(c.ctx(), tx, &i, choice, "because its node is lost")
		})
		c.pass(10 * time.Second)
		c.wantRequest("sir-#1", "active marked-for-termination i-#1")
	})
}

// The front end restarts at every stage. The request launches exactly one replacement, with the same user data.
func TestPersistentSpotRequestLaunchesOnce(t *testing.T) {
	playSpot(t, func(t *testing.T, c spotSite) {
		restartFor := func(d time.Duration) {
			for range 4 {
				c.restart()
				c.pass(d / 4)
			}
		}
		data := base64.StdEncoding.EncodeToString([]byte("secret"))
		c.write(func(tx store.Tx) error { // the open request takes all of it
			a, _, _ := store.Accounts.Find(c.ctx(), tx, c.account["alice"])
			a.Limits.Set = map[string]int64{cloud.QuotaSpotVCPUs: 4}
			return store.Accounts.Put(c.ctx(), tx, a)
		})
		c.must(requestZone + "&Type=persistent&LaunchSpecification.UserData=" + data)
		restartFor(12 * time.Second)
		c.wantRequest("sir-#1", "active fulfilled i-#1")
		c.must(fillZone)
		c.restart()
		c.pass(cloud.SpotNotice + 30*time.Second)
		c.wantRequest("sir-#1", "open capacity-not-available")

		c.must("Action=TerminateInstances&InstanceId.1=i-#2")
		restartFor(40 * time.Second)
		c.wantStates("terminated terminated running")
		c.wantRequest("sir-#1", "active fulfilled i-#3")
		if got := c.values("Action=DescribeInstanceAttribute&Attribute=userData&InstanceId=i-#3", "value"); got != data {
			t.Errorf("user data = %q, want %q", got, data)
		}
	})
}

func TestSpotRequestValidity(t *testing.T) {
	playSpot(t, func(t *testing.T, c spotSite) {
		in := func(d time.Duration) string { return time.Now().Add(d).UTC().Format(time.RFC3339) }
		c.must(requestZone + "&Type=persistent&ValidFrom=" + in(time.Minute) + "&ValidUntil=" + in(3*time.Minute))
		c.must(requestZone + "&ValidFrom=" + in(90*time.Second) + "&ValidUntil=" + in(2*time.Minute))
		c.must("Action=CreateKeyPair&KeyName=gone&KeyType=ed25519")
		c.must(requestZone + "&LaunchSpecification.KeyName=gone&ValidFrom=" + in(time.Minute))
		c.must("Action=DeleteKeyPair&KeyName=gone")
		c.pass(59 * time.Second)
		c.wantRequest("sir-#1", "open not-scheduled-yet")
		c.pass(50 * time.Second)
		c.wantRequest("sir-#1", "active fulfilled i-#1")
		c.wantRequest("sir-#2", "open capacity-not-available")
		if got := c.values("Action=DescribeSpotInstanceRequests&Filter.1.Name=fault-code"+
			"&Filter.1.Value.1=InvalidKeyPair.NotFound", "spotInstanceRequestId|state"); got != "sir-#3 failed" {
			t.Errorf("requests with a missing key = %q, want sir-#3 failed", got)
		}
		c.pass(80 * time.Second)
		c.wantRequest("sir-#1", "cancelled request-canceled-and-instance-running i-#1")
		c.wantRequest("sir-#2", "cancelled schedule-expired")
		c.must("Action=TerminateInstances&InstanceId.1=i-#1")
		c.pass(30 * time.Second)
		c.wantStates("terminated")
	})
}

func TestSpotPriceOfUnpricedType(t *testing.T) {
	playSpot(t, func(t *testing.T, c spotSite) {
		const history = "Action=DescribeSpotPriceHistory&InstanceType.1=t2.nano"
		c.pass(time.Minute) // after midnight on 1 January 2000
		for options, want := range map[string]string{
			"":                                "2000-01-01",
			"&StartTime=2000-02-01T00:00:00Z": "2000-01-01",
			"&StartTime=1999-12-20T12:00:00Z": "1999-12-20",
			"&EndTime=1999-12-24T12:00:00Z":   "1999-12-24",
			"&StartTime=1970-01-01T00:00:00Z": "1999-10-03", // the history covers 90 days
		} {
			filter := "&Filter.1.Name=timestamp&Filter.1.Value.1=" + want + "T00:00:00*"
			if got := c.values(history+options+filter, "availabilityZone"); got != "test-1a test-1b" {
				t.Errorf("%q: zones with a price of %s = %q, want both", options, want, got)
			}
		}
		first := history + "&MaxResults=1"
		next := first + "&NextToken=" + c.values(first, "nextToken")
		if got := c.values(next, "availabilityZone|nextToken"); got != "test-1b" {
			t.Errorf("second page = %q, want test-1b and no token", got)
		}
	})
}

// The price is a quarter of the on-demand price in an empty zone, and half of it in any other.
func TestSpotPriceFollowsLoad(t *testing.T) {
	files := map[string]string{
		"prices.json": `{"Prices": [{"What": "instance", "Type": "t2.*", "Price": 0.4}]}`,
		"price.star":  "def price(zone, type, use):\n    return 0.5 if use.nodes and use.utilization else 0.25\n",
	}
	playSpot(t, func(t *testing.T, c spotSite) {
		const (
			run     = "Action=RunInstances&ImageId=ami-#1&MinCount=1&MaxCount=1&InstanceType=t2.nano"
			history = "Action=DescribeSpotPriceHistory&InstanceType.1=t2.nano"
		)
		c.pass(10 * time.Second)
		c.wantRefused(run+asSpot+spotOption+"MaxPrice=0.09", "SpotMaxPriceTooLow")
		c.must(run + inFirstZone + asSpot + spotOption + "MaxPrice=0.1")
		c.pass(time.Minute)
		c.wantRequest("sir-#1", "active marked-for-termination i-#1")

		c.must("Action=RequestSpotInstances&SpotPrice=0.05&LaunchSpecification.ImageId=ami-#1" +
			"&LaunchSpecification.InstanceType=t2.nano")
		c.wantRequest("sir-#2", "open price-too-low")
		c.pass(cloud.SpotNotice + 90*time.Second)
		c.wantRequest("sir-#1", "closed instance-terminated-by-price i-#1")

		const want = "0.100000 0.200000 0.100000 0.100000" // three prices in the first zone, and one in the second
		if got := c.values(history, "spotPrice"); got != want {
			t.Errorf("history = %s, want %s", got, want)
		}
		var paged []string
		for token, n := "", 0; n == 0 || token != ""; n++ {
			form := history + "&MaxResults=1"
			if token != "" {
				form += "&NextToken=" + token
			}
			paged, token = append(paged, c.values(form, "spotPrice")), c.values(form, "nextToken")
		}
		if !slices.Equal(paged, strings.Fields(want)) {
			t.Errorf("pages = %s, want %s", paged, want)
		}
		since := fmt.Sprint("&AvailabilityZone=test-1a&StartTime=", time.Now().Add(-3*time.Minute).UTC().Format(time.RFC3339))
		if got := c.values(history+since, "spotPrice"); got != "0.100000 0.200000" {
			t.Errorf("history of three minutes = %s, want the current price and the one at the start", got)
		}

		// A launch takes the zone that is within its maximum.
		c.must(run + inFirstZone)
		if got := c.values(run+asSpot+spotOption+"MaxPrice=0.15", "availabilityZone"); got != "test-1b" {
			t.Errorf("zone = %s, want test-1b", got)
		}
	}, func(o *sim.Options) {
		for name, text := range files {
			if err := os.WriteFile(filepath.Join(o.Config.Dir, name), []byte(text), 0o644); err != nil {
				t.Error(err)
			}
		}
		o.Config.Prices = filepath.Join(o.Config.Dir, "prices.json")
		o.Config.Policy = filepath.Join(o.Config.Dir, "price.star")
	})
}

func TestSpotInstanceOfLostNodeIsReplaced(t *testing.T) {
	playSpot(t, func(t *testing.T, c spotSite) {
		c.must(strings.TrimSuffix(requestZone, "&LaunchSpecification.Placement.AvailabilityZone=test-1a") +
			"&Type=persistent")
		c.pass(10 * time.Second)
		zone := func() string { return c.values("Action=DescribeSpotInstanceRequests", "launchedAvailabilityZone") }
		first := zone()
		if err := c.cloud.Host(map[string]string{"test-1a": "n1", "test-1b": "n2"}[first]).Kill(); err != nil {
			t.Fatal(err)
		}
		c.pass(5 * time.Minute)
		c.wantStates("terminated running")
		c.wantReason("i-#1", "Server.SpotInstanceTermination")
		if c.wantRequest("sir-#1", "active fulfilled i-#2"); zone() == first {
			t.Errorf("the replacement is in %s, whose only node is lost", first)
		}
	}, func(o *sim.Options) { o.Lossy = true })
}

func TestPersistentSpotRequestEndsWithItsAccount(t *testing.T) {
	playSpot(t, func(t *testing.T, c spotSite) {
		c.must(requestZone + "&Type=persistent&InstanceCount=2")
		c.pass(10 * time.Second)
		c.write(func(tx store.Tx) error {
			a, _, _ := store.Accounts.Find(c.ctx(), tx, c.account["alice"])
			return tx.CloseAccount(c.ctx(), &a)
		})
		c.pass(2 * time.Minute)
		c.write(func(tx store.Tx) error {
			_, exists, _ := store.Accounts.Find(c.ctx(), tx, c.account["alice"])
			requests, err := ec2.SpotRequests.All(c.ctx(), tx)
			if exists || len(requests) > 0 {
				t.Errorf("the account exists: %t; %d requests are left", exists, len(requests))
			}
			return err
		})
	})
}
