package ec2_test

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"eucad/roles/sim"
	"eucad/scripts/tier"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/usage"
	"eucad/store/module/ec2"
	"eucad/store/storetest"
)

// A reserving site has three nodes in test-1a, n1, a2 and a3, each of which holds four t2.small.
type reserving struct{ *site }

func playReserving(t *testing.T, test func(t *testing.T, c reserving), change ...func(*sim.Options)) {
	play(t, func(t *testing.T, c *site) {
		for _, name := range []string{"a2", "a3"} {
			c.addNode(cloud.Node{Name: name, Zone: "test-1a", CPUs: 8, MemoryMiB: 8192, DiskGiB: 100})
		}
		c.cloud.Release()
		test(t, reserving{c})
		reserving{c}.checkStore()
	}, append(change, func(o *sim.Options) {
		o.Lossy, o.Config.Site.PublicRange = true, netip.MustParsePrefix("198.18.0.0/24")
	})...)
}

const (
	reserveSmall = "Action=CreateCapacityReservation&InstanceType=t2.small&InstancePlatform=Linux/UNIX" +
		"&AvailabilityZone=test-1a"
	runSmall = "Action=RunInstances&ImageId=ami-#1&InstanceType=t2.small&Placement.AvailabilityZone=test-1a" +
		"&MinCount=1"
	intoReservation = "&CapacityReservationSpecification.CapacityReservationTarget.CapacityReservationId="
	onSpot          = "&InstanceMarketOptions.MarketType=spot"
)

// xmlTexts returns the texts of all elements of that name.
func xmlTexts(body, name string) (all []string) {
	for _, m := range regexp.MustCompile("<"+name+">([^<]*)<").FindAllStringSubmatch(body, -1) {
		all = append(all, m[1])
	}
	return all
}

// get makes a call that must succeed, and returns the elements of that name.
func (c reserving) get(who, form, name string) []string {
	c.t.Helper()
	code, body := c.call(who, form)
	if code != http.StatusOK {
		c.t.Fatalf("%s: %s", form, body)
	}
	return xmlTexts(body, name)
}

func (c reserving) reserve(count int, more string) string {
	c.t.Helper()
	return c.get("alice", fmt.Sprint(reserveSmall, "&InstanceCount=", count, more), "capacityReservationId")[0]
}

func (c reserving) run(who string, count int, more string) []string {
	c.t.Helper()
	return c.get(who, fmt.Sprint(runSmall, "&MaxCount=", count, more), "instanceId")
}

// grab has bob launch all that he can.
func (c reserving) grab() []string {
	_, body := c.call("bob", runSmall+"&MaxCount=99")
	return xmlTexts(body, "instanceId")
}

func (c reserving) field(id, name string) string {
	c.t.Helper()
	return c.get("alice", "Action=DescribeCapacityReservations&CapacityReservationId.1="+id, name)[0]
}

func (c reserving) wait(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func (c reserving) instance(id string) (i cloud.Instance) {
	c.t.Helper()
	c.write(func(tx store.Tx) (err error) {
		i, _, err = ec2.Instances.Find(c.ctx(), tx, id)
		return err
	})
	return i
}

func (c reserving) changeNode(name string, change func(*cloud.Node)) {
	c.t.Helper()
	c.write(func(tx store.Tx) error {
		n, _, err := ec2.Nodes.Find(c.ctx(), tx, name)
		if err != nil {
			return err
		}
		change(&n)
		return ec2.Nodes.Put(c.ctx(), tx, n)
	})
}

func (c reserving) cut(node string, cut bool) {
	c.cloud.Host(node).CutFrontEnd(cut)
	c.cloud.Host(node).CutHead(cut)
}

// checkStore runs eucad check.
func (c reserving) checkStore() {
	c.t.Helper()
	if problems, err := storetest.Check(c.t, c.cloud.StoreFile()); err != nil || len(problems) > 0 {
		c.t.Fatalf("eucad check: %v, %v", problems, err)
	}
}

// breach returns what eucad doctor says about a reservation.
func (c reserving) breach(id string) string {
	for _, t := range c.db().Troubles().All() {
		if strings.Contains(t.What, id) {
			return t.Why
		}
	}
	return ""
}

func (c reserving) wantRunningIn(reservation string, ids ...string) {
	c.t.Helper()
	for _, id := range ids {
		if i := c.instance(id); i.State != cloud.Running || i.InReservation() != reservation {
			c.t.Fatalf("%s is %s in %q, want running in %q", id, i.State, i.InReservation(), reservation)
		}
	}
}

func TestReservationHoldsAgainstConcurrentLaunches(t *testing.T) {
	t.Parallel()
	playReserving(t, func(t *testing.T, c reserving) {
		id := c.reserve(5, "&InstanceMatchCriteria=targeted")
		spot := c.run("carol", 99, onSpot)
		if len(spot) != 12 {
			t.Fatalf("%d Spot instances were launched, want 12: they may use idle slots", len(spot))
		}
		c.wait(time.Minute)

		c.bubble = false // only one goroutine may call synctest.Wait
		var mu sync.Mutex
		var wg sync.WaitGroup
		got := map[string][]string{}
		for n := range 20 {
			who, more := "bob", ""
			if n%4 == 3 {
				who, more = "alice", intoReservation+id
			}
			wg.Go(func() {
				_, body := c.call(who, runSmall+"&MaxCount=1"+more)
				mu.Lock()
				defer mu.Unlock()
				got[who] = append(got[who], xmlTexts(body, "instanceId")...)
			})
		}
		wg.Wait()
		if len(got["alice"]) != 5 || len(got["bob"]) != 7 {
			t.Fatalf("alice got %d instances and bob %d, want 5 and 7", len(got["alice"]), len(got["bob"]))
		}
		c.checkStore()
		c.wait(5 * time.Minute)
		c.wantRunningIn(id, got["alice"]...)
		for _, id := range spot {
			if i := c.instance(id); i.State != cloud.Terminated {
				t.Errorf("the Spot instance %s is %s, want terminated", id, i.State)
			}
		}
	})
}

func TestReservationOverridesPolicyRefusal(t *testing.T) {
	t.Parallel()
	// The policy accepts two slots and Spot instances, and then refuses everything else in every function.
	const policy = `
def admit(need, account):
    return "no more" if need.market != "spot" and account.guaranteed_cpus >= 2 else None
def place(need, nodes):
    return nodes[0] if need.market == "spot" or len(nodes) == 3 else None
def preempt(need, nodes):
    return None
`
	playReserving(t, func(t *testing.T, c reserving) {
		id := c.reserve(2, "")
		if _, body := c.call("alice", reserveSmall+"&InstanceCount=1"); !strings.Contains(body, "no more") {
			t.Errorf("a reservation that the policy does not admit: %s", body)
		}
		ids := c.run("alice", 1, "")
		c.run("carol", 99, onSpot)
		ids = append(ids, c.run("alice", 1, "")...)
		c.wait(5 * time.Minute)
		c.wantRunningIn(id, ids...)
	}, func(o *sim.Options) {
		o.Config.Policy = filepath.Join(o.Config.Dir, "policy.star")
		if err := os.WriteFile(o.Config.Policy, []byte(policy), 0o600); err != nil {
			t.Error(err)
		}
	})
}

// A node leaves service with an instance and an idle slot, while another tenant takes whatever capacity it can get.
func TestSlotsLeaveNode(t *testing.T) {
	t.Parallel()
	drain := func(how cloud.Drain) func(reserving, string) {
		return func(c reserving, node string) {
			c.changeNode(node, func(n *cloud.Node) { n.Cordoned, n.Drain = true, how })
		}
	}
	for _, tt := range []struct {
		name  string
		leave func(c reserving, node string)
		boots uint64
	}{
		{"live migration", drain(cloud.DrainLive), 1},
		{"drain with restart", drain(cloud.DrainRestart), 2},
		{"lost", func(c reserving, node string) {
			c.cut(node, true)
			for lost := false; !lost; c.wait(time.Second) {
				c.changeNode(node, func(n *cloud.Node) { lost = n.Lost })
			}
		}, 2},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			playReserving(t, func(t *testing.T, c reserving) {
				id := c.reserve(6, "")
				first := c.run("alice", 1, "")[0]
				c.wait(time.Minute)
				node := c.instance(first).Node
				tt.leave(c, node)
				taken := 0
				for range 30 {
					taken += len(c.grab())
					c.wait(5 * time.Second)
				}
				if i := c.instance(first); i.Node == node || i.Boot != tt.boots || taken != 2 {
					t.Errorf("the instance is on %s in boot %d, and bob got %d; want it off %s in boot %d, and 2",
						i.Node, i.Boot, taken, node, tt.boots)
				}
				rest := c.run("alice", 9, "")
				c.wait(time.Minute)
				c.wantRunningIn(id, append(rest, first)...)
				if len(rest) != 5 || c.breach(id) != "" {
					t.Errorf("alice launched %d more, want 5; breach: %q", len(rest), c.breach(id))
				}
			})
		})
	}
}

func TestBreachIsShownAndRepaired(t *testing.T) {
	t.Parallel()
	for name, harm := range map[string]func(c reserving){
		"lost":     func(c reserving) { c.cut("a2", true) },
		"cordoned": func(c reserving) { c.changeNode("a2", func(n *cloud.Node) { n.Cordoned = true }) },
		"shrunk":   func(c reserving) { c.changeNode("a2", func(n *cloud.Node) { n.MemoryMiB = 1024 }) },
		"removed": func(c reserving) {
			c.write(func(tx store.Tx) error { return ec2.Nodes.Delete(c.ctx(), tx, cloud.Node{Name: "a2"}) })
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			playReserving(t, func(t *testing.T, c reserving) {
				c.changeNode("a2", func(n *cloud.Node) { n.Cordoned = true })
				bobs := c.run("bob", 8, "")
				c.changeNode("a2", func(n *cloud.Node) { n.Cordoned = false })
				id := c.reserve(2, "")
				harm(c)
				c.checkStore()
				c.wait(2 * time.Minute)
				if why := c.breach(id); !strings.Contains(why, "2 of the 2") || c.field(id, "availableInstanceCount") != "0" {
					t.Fatalf("breach: %q; available: %s", why, c.field(id, "availableInstanceCount"))
				}
				_, body := c.call("alice", runSmall+"&MaxCount=1"+intoReservation+id)
				if !strings.Contains(body, "InsufficientInstanceCapacity") {
					t.Errorf("a launch during the breach: %s", body)
				}

				// Freed capacity goes to the reservation, however quickly bob asks for it.
				c.get("bob", "Action=TerminateInstances&InstanceId.1="+bobs[0]+"&InstanceId.2="+bobs[1], "")
				for range 20 {
					if got := c.grab(); len(got) > 0 {
						t.Fatalf("bob got %v during the breach", got)
					}
					c.wait(time.Second)
				}
				if why := c.breach(id); why != "" || c.field(id, "availableInstanceCount") != "2" {
					t.Errorf("afterwards, breach: %q; available: %s", why, c.field(id, "availableInstanceCount"))
				}
				var incidents []usage.Incident
				err := c.db().Service(c.ctx(), c.account["alice"], time.Now().Add(-time.Hour), time.Now().Add(time.Hour),
					func(_ string, _ time.Time, s *usage.Service) {
						incidents = append(incidents, s.Incidents[usage.Reservations]...)
					})
				if err != nil || len(incidents) == 0 || incidents[0].Resource != id || incidents[0].Cause == "" {
					t.Errorf("recorded breaches: %+v, %v", incidents, err)
				}
			})
		})
	}
}

func TestFailoverTakesAnIdleSlotOfAFullZone(t *testing.T) {
	t.Parallel()
	playReserving(t, func(t *testing.T, c reserving) {
		id := c.reserve(12, "")
		first := c.run("alice", 1, "")[0]
		c.wait(time.Minute)
		node := c.instance(first).Node
		c.cut(node, true)
		c.wait(3 * time.Minute)
		c.wantRunningIn(id, first)
		if c.instance(first).Node == node || !strings.Contains(c.breach(id), "4 of the 12") {
			t.Errorf("the instance is on %s, which was %s; breach: %q", c.instance(first).Node, node, c.breach(id))
		}
		c.cut(node, false)
		c.wait(time.Minute)
		if got := c.field(id, "availableInstanceCount"); got != "11" || c.breach(id) != "" {
			t.Errorf("with the node back, %s are available, want 11; breach: %q", got, c.breach(id))
		}
	})
}

func TestReservationStartsAdoptsAndExpires(t *testing.T) {
	t.Parallel()
	playReserving(t, func(t *testing.T, c reserving) {
		at := func(d time.Duration) string { return time.Now().Add(d).UTC().Format(time.RFC3339) }
		ids := c.run("alice", 2, "")
		id := c.reserve(1, "&StartDate="+at(time.Minute)+"&CommitmentDuration=60&EndDate="+at(3*time.Minute))
		if n := len(c.grab()); n != 9 {
			t.Errorf("bob got %d instances, want 9: a scheduled reservation holds its slot", n)
		}
		c.wait(50 * time.Second)
		c.wantRunningIn("", ids...)
		c.wait(20 * time.Second)
		c.wantRunningIn(id, ids[0])
		if code, body := c.call("alice", "Action=CancelCapacityReservation&CapacityReservationId="+id); code != 400 {
			t.Errorf("a cancellation during the commitment: %s", body)
		}
		c.get("alice", "Action=TerminateInstances&InstanceId.1="+ids[0], "")
		c.wait(time.Minute)
		c.wantRunningIn(id, ids[1])
		c.wait(time.Minute)
		c.wantRunningIn("", ids[1])
		if got := c.field(id, "state"); got != "expired" {
			t.Errorf("state = %s, want expired", got)
		}
	})
}

func TestStartCannotBePostponedForever(t *testing.T) {
	t.Parallel()
	playReserving(t, func(t *testing.T, c reserving) {
		latest := func() string { return "&StartDate=" + time.Now().AddDate(0, 0, 120).UTC().Format(time.RFC3339) }
		id := c.reserve(1, latest())
		c.wait(2 * time.Second)
		_, body := c.call("alice", "Action=ModifyCapacityReservation&CapacityReservationId="+id+latest())
		if !strings.Contains(body, "at most 120 days") {
			t.Errorf("a later start: %s", body)
		}
	})
}

func TestSlotKeepsDiskThatItsInstanceDoesNotUse(t *testing.T) {
	t.Parallel()
	playReserving(t, func(t *testing.T, c reserving) {
		const run = "Action=RunInstances&ImageId=ami-#1&InstanceType=d1.tiny&MinCount=1&MaxCount=9" +
			"&Placement.AvailabilityZone=test-1b"
		const disk = "&BlockDeviceMapping.1.DeviceName=/dev/sdb&BlockDeviceMapping.1.VirtualName=ephemeral0"
		id := c.get("alice", "Action=CreateCapacityReservation&InstanceType=d1.tiny&InstancePlatform=Linux/UNIX"+
			"&AvailabilityZone=test-1b&InstanceCount=1&EphemeralStorage=true", "capacityReservationId")[0]
		first := c.get("alice", run+intoReservation+id, "instanceId")[0]
		if got := c.get("bob", run+disk, "instanceId"); len(got) != 1 {
			t.Errorf("bob got %d disks of 40 GiB, want 1: the slot has 40 of the node's 100", len(got))
		}
		c.checkStore()
		c.get("alice", "Action=TerminateInstances&InstanceId.1="+first, "")
		c.wait(time.Minute)
		c.get("alice", run+disk+intoReservation+id, "instanceId")
	}, func(o *sim.Options) {
		o.Config.TypesFile = filepath.Join(o.Config.Dir, "types.json")
		const types = `[{"Name": "d1.tiny", "CPUs": 1, "MemoryMiB": 512, "DisksGiB": [40]}]`
		if err := os.WriteFile(o.Config.TypesFile, []byte(types), 0o600); err != nil {
			t.Error(err)
		}
	})
}

func TestInstancesEndWithTheirBlock(t *testing.T) {
	t.Parallel()
	playReserving(t, func(t *testing.T, c reserving) {
		offering := c.get("alice", "Action=DescribeCapacityBlockOfferings&InstanceType=t2.small&InstanceCount=2"+
			"&CapacityDurationHours=1&StartDateRange="+time.Now().Add(time.Minute).UTC().Format(time.RFC3339),
			"capacityBlockOfferingId")[0]
		id := c.get("alice", "Action=PurchaseCapacityBlock&InstancePlatform=Linux/UNIX&CapacityBlockOfferingId="+offering,
			"capacityReservationId")[0]
		c.grab()
		c.wait(70 * time.Second)
		ids := c.run("alice", 2, "&DisableApiTermination=true&InstanceMarketOptions.MarketType=capacity-block"+
			intoReservation+id)
		c.wait(time.Minute)
		c.get("alice", "Action=StopInstances&InstanceId.1="+ids[1], "")
		c.wait(58 * time.Minute)
		c.wantRunningIn(id, ids[0])
		c.wait(3 * time.Minute)
		got := c.get("alice", "Action=DescribeInstances&Filter.1.Name=instance-lifecycle&Filter.1.Value.1=capacity-block",
			"name")
		if !slices.Equal(got, []string{"terminated", "terminated"}) || len(c.grab()) != 2 {
			t.Errorf("after the block its instances are %v, or its capacity is not free", got)
		}
	})
}

func TestClosedAccountReleasesItsSlots(t *testing.T) {
	t.Parallel()
	playReserving(t, func(t *testing.T, c reserving) {
		c.get("carol", reserveSmall+"&InstanceCount=12", "")
		c.run("carol", 1, "")
		c.write(func(tx store.Tx) error {
			a, _, err := store.Accounts.Find(c.ctx(), tx, c.account["carol"])
			if err != nil {
				return err
			}
			return tx.CloseAccount(c.ctx(), &a)
		})
		c.wait(2 * time.Minute)
		if n := len(c.grab()); n != 12 {
			t.Errorf("bob got %d instances, want 12", n)
		}
	})
}

// Whatever tenants and nodes do, the invariants hold and an available slot can be launched into.
func TestReservationsUnderRandomFaults(t *testing.T) {
	t.Parallel()
	seeds := uint64(1)
	if tier.Full() {
		seeds = 40
	}
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			playReserving(t, func(t *testing.T, c reserving) {
				rnd := rand.New(rand.NewPCG(seed, 0))
				id := c.reserve(4, "")
				var launched [][2]string
				launch := func(who, more string) bool {
					code, body := c.call(who, runSmall+"&MaxCount=2"+more)
					for _, id := range xmlTexts(body, "instanceId") {
						launched = append(launched, [2]string{who, id})
					}
					if code != http.StatusOK && !strings.Contains(body, "Capacity") {
						t.Fatal(body)
					}
					return code == http.StatusOK
				}
				for range 50 {
					node := []string{"n1", "a2", "a3"}[rnd.IntN(3)]
					switch op := rnd.IntN(14); {
					case op < 2:
						launch("bob", []string{"", onSpot}[op])
					case op < 4:
						c.wait(6 * time.Second) // for the loop to notice the last change
						if available := c.field(id, "availableInstanceCount"); !launch("alice", "") && available != "0" &&
							c.breach(id) == "" {
							t.Fatalf("a launch failed with %s slots available", available)
						}
					case op < 8 && len(launched) > 0:
						i := launched[rnd.IntN(len(launched))]
						verb := []string{"Terminate", "Terminate", "Stop", "Start"}[op-4]
						c.call(i[0], "Action="+verb+"Instances&InstanceId.1="+i[1])
					case op == 8:
						c.call("alice", fmt.Sprint("Action=ModifyCapacityReservation&CapacityReservationId=", id,
							"&InstanceCount=", 1+rnd.IntN(7)))
					case op == 9:
						c.cut(node, true)
					case op == 10:
						c.changeNode(node, func(n *cloud.Node) { n.Cordoned, n.Drain = true, cloud.DrainAll })
					case op == 11:
						c.changeNode(node, func(n *cloud.Node) { n.MemoryMiB = 4096 })
					default:
						c.cut(node, false)
						c.changeNode(node, func(n *cloud.Node) { n.Cordoned, n.Drain, n.MemoryMiB = false, "", 8192 })
					}
					c.wait(time.Duration(rnd.IntN(20)) * time.Second)
					c.checkStore()
				}
			})
		})
	}
}
