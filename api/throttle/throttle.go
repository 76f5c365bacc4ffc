// Package throttle holds accounts to how often they may ask, with the token
// buckets that EC2 has (EC2 Developer Guide: "Request throttling for the Amazon
// EC2 API").
package throttle

import (
	"context"
	"net/netip"
	"strconv"
	"strings"
	"sync"
	"time"

	"eucad/api/query"
	"eucad/store/cloud"
)

// A rate is how many tokens a bucket holds, and how many come anew a second.
type rate struct{ holds, gets float64 }

// EC2's rates. Each action has a bucket of its own, of which a call takes a token.
var (
	reading  = rate{100, 20}
	readAll  = rate{50, 10} // the action describes all there is, without a filter or pages
	changing = rate{50, 5}

	// Actions that EC2 has in none of its categories.
	own = map[string]rate{
		"CreateTags": {100, 10}, "DeleteTags": {100, 10},
		"DeleteNetworkInterface": {100, 5}, "DeleteVolume": {100, 5}, "DeregisterImage": {100, 5},
		"ModifyImageAttribute": {100, 5}, "ModifyInstanceMetadataOptions": {100, 5},
		"ModifyNetworkInterfaceAttribute": {100, 5}, "TerminateInstances": {100, 5},
		"RunInstances": {5, 2}, "StartInstances": {5, 2},
		"LookupEvents": {10, 2}, // CloudTrail's
	}

	// What S3 takes of each prefix, by the factor that accounts have (S3 User Guide:
	// "Best practices design patterns").
	readingObjects  = rate{550, 275}
	changingObjects = rate{350, 175}

	// Actions that have a second bucket, which holds instances.
	instances = map[string]rate{
		"RunInstances": {1000, 2}, "StartInstances": {1000, 2},
		"StopInstances": {1000, 20}, "TerminateInstances": {1000, 20},
	}

	// Actions that have a bucket more for calls that ask for everything.
	broad = map[string]bool{"DescribeInstanceStatus": true, "DescribeInstances": true, "DescribeNetworkInterfaces": true,
		"DescribeSecurityGroups": true, "DescribeSnapshots": true, "DescribeVolumes": true}
)

// A Throttle has the buckets of all accounts. Its methods may be called at once.
type Throttle struct {
	// Factor returns by how much an account may ask more often than EC2 lets it,
	// cloud.NoLimit for as often as it likes.
	Factor func(ctx context.Context, account string) (int64, error)

	mu       sync.Mutex
	accounts map[string]*account
	swept    time.Time
}

// An account has the buckets that it has used, by their names.
type account struct {
	factor  int64
	read    time.Time // when factor was
	used    time.Time
	buckets map[string]bucket
}

// A bucket had so many tokens at a time.
type bucket struct {
	tokens float64
	at     time.Time
}

const (
	factorTime  = 5 * time.Second  // for so long an account's factor is not read again
	accountsMax = 10_000           // that are remembered, unless more ask
	forgetTime  = 10 * time.Minute // by then all buckets are full
)

// Admit takes the tokens that a request costs, or returns RequestLimitExceeded.
func (t *Throttle) Admit(ctx context.Context, r *query.Request) error {
	now, caller := time.Now(), callerOf(r)
	t.mu.Lock()
	a := t.accounts[caller]
	fresh := a != nil && now.Sub(a.read) < factorTime
	t.mu.Unlock()
	var factor int64
	if !fresh {
		var err error
		if factor, err = t.Factor(ctx, r.Account); err != nil {
			return err
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if a = t.accounts[caller]; a == nil {
		a = t.add(caller, now)
	}
	if a.used = now; !fresh {
		a.factor, a.read = factor, now
	}
	if a.factor == cloud.NoLimit {
		return nil
	}
	costs := costsOf(r)
	for _, c := range costs {
		if err := a.check(c, now); err != nil {
			return err
		}
	}
	for _, c := range costs {
		a.buckets[c.bucket] = bucket{max(a.has(c, now)-c.tokens, 0), now}
	}
	return nil
}

// callerOf returns whose buckets a request uses. Unsigned requests count by source, so that one client
// cannot use up those of everyone else. An IPv6 host may have a whole /64. As on EC2, the console has
// buckets of its own, so that open pages cannot throttle an account's programs. So have services' deliveries.
func callerOf(r *query.Request) string {
	if r.Principal.FromConsole() {
		return r.Account + " console"
	}
	if r.InvokedBy != "" {
		return r.Account + " " + r.InvokedBy
	}
	if r.Account != "" {
		return r.Account
	}
	if ip, err := netip.ParseAddr(r.RemoteAddr); err == nil && ip.Unmap().Is6() {
		return netip.PrefixFrom(ip, 64).Masked().String()
	}
	return r.RemoteAddr
}

// add remembers another account, and forgets those that have not asked for long.
func (t *Throttle) add(id string, now time.Time) *account {
	if len(t.accounts) >= accountsMax && now.Sub(t.swept) > time.Minute { // every call waits for the sweep
		t.swept = now
		for old, a := range t.accounts {
			if now.Sub(a.used) > forgetTime {
				delete(t.accounts, old)
			}
		}
	}
	if t.accounts == nil {
		t.accounts = map[string]*account{}
	}
	a := &account{buckets: map[string]bucket{}}
	t.accounts[id] = a
	return a
}

// A cost is what a request takes of a bucket.
type cost struct {
	bucket string // as the fault has it, too
	rate   rate
	tokens float64
}

// costsOf returns what a request costs.
func costsOf(r *query.Request) []cost {
	calls := cost{"calls of " + r.Action, changing, 1}
	special, ok := own[r.Action]
	reads := strings.HasPrefix(r.Action, "Describe") || strings.HasPrefix(r.Action, "Get") ||
		strings.HasPrefix(r.Action, "List") || strings.HasPrefix(r.Action, "Search")
	if r.Service != "ec2" && r.Service != "s3" { // many services have a TagResource
		calls.bucket = "calls of " + r.Service + ":" + r.Action
	}
	switch {
	case r.Service == "s3" && reads:
		calls.rate = readingObjects
	case r.Service == "s3":
		calls.rate = changingObjects
	case ok:
		calls.rate = special
	case broad[r.Action] && !r.Narrow():
		calls = cost{calls.bucket + " without a filter or MaxResults", readAll, 1}
	case reads:
		calls.rate = reading
	}
	if gets := r.Rate / cloud.GenerousRate; gets > calls.rate.gets {
		calls.rate = rate{max(calls.rate.holds, gets), gets}
	}
	if second, ok := instances[r.Action]; ok {
		return []cost{calls, {"instances of " + r.Action, second, instancesOf(r)}}
	}
	return []cost{calls}
}

// instancesOf returns how many instances a request is about; 0 if it will be refused.
func instancesOf(r *query.Request) float64 {
	if r.Action != "RunInstances" {
		return float64(r.Members("InstanceId"))
	}
	n, _ := strconv.ParseInt(r.Param("MaxCount"), 10, 32)
	return float64(max(n, 0))
}

// has returns how many tokens there are in the bucket of a cost.
func (a *account) has(c cost, now time.Time) float64 {
	most := c.rate.holds * float64(a.factor)
	b, ok := a.buckets[c.bucket]
	if !ok {
		return most
	}
	return min(most, b.tokens+now.Sub(b.at).Seconds()*c.rate.gets*float64(a.factor))
}

func (a *account) check(c cost, now time.Time) error {
	most := c.rate.holds * float64(a.factor)
	if a.has(c, now) >= min(c.tokens, most) && most > 0 { // what is more than the bucket holds empties it
		return nil
	}
	return cloud.Faultf("RequestLimitExceeded",
		"Request limit exceeded. This account is limited to a burst of %s %s and then %s per second. Try again later.",
		number(most), c.bucket, number(c.rate.gets*float64(a.factor)))
}

func number(f float64) string { return strconv.FormatFloat(f, 'f', -1, 64) }
