package e2e

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// haClients call the cloud throughout one fault, and record what it acknowledges.
type haClients struct {
	h      *haLab
	t      testing.TB
	name   string // makes tokens and keys unique in the lab
	cancel context.CancelFunc
	done   sync.WaitGroup

	hosts   atomic.Pointer[[]string] // to call in turn
	refused atomic.Int64             // calls that got a retryable error or no answer
	failed  atomic.Int64             // those of them that got an error
	outage  gapMeter                 // between successful writes

	// Each of these belongs to one goroutine until stop returns.
	launches map[string]string // instance IDs by client token; "" if there was no acknowledgement
	objects  map[string]bool   // whether the PUT was acknowledged, by path
}

// A gapMeter finds the longest time without a success.
type gapMeter struct {
	mu      sync.Mutex
	last    time.Time
	longest time.Duration
}

// success returns the time since the previous one.
func (m *gapMeter) success() (gap time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.last.IsZero() {
		gap = time.Since(m.last)
	}
	m.last, m.longest = time.Now(), max(m.longest, gap)
	return gap
}

// gap waits for the next success, and returns the longest gap so far.
func (m *gapMeter) gap(h *haLab, what string) (longest time.Duration) {
	h.t.Helper()
	start := time.Now()
	h.wait(what, func() error {
		m.mu.Lock()
		defer m.mu.Unlock()
		if longest = m.longest; !m.last.After(start) {
			return fmt.Errorf("no success since %s", m.last.UTC().Format(time.TimeOnly))
		}
		return nil
	})
	return longest.Round(100 * time.Millisecond)
}

// startClients starts to launch instances, to put objects, and to measure outages, through the hosts.
func (h *haLab) startClients(hosts []string) *haClients {
	h.t.Helper()
	ctx, cancel := context.WithCancel(h.t.Context())
	c := &haClients{h: h, t: h.t, name: strconv.FormatInt(time.Since(h.began).Milliseconds(), 10), cancel: cancel,
		launches: map[string]string{}, objects: map[string]bool{}}
	c.use(hosts)
	h.t.Cleanup(c.stop)
	c.done.Go(func() { repeat(ctx, 10*time.Second, c.launch) })
	c.done.Go(func() { repeat(ctx, 500*time.Millisecond, c.put) })
	c.done.Go(func() { repeat(ctx, 100*time.Millisecond, c.probe) })
	c.outage.gap(h, "the clients are served")
	return c
}

func (c *haClients) use(hosts []string) { c.hosts.Store(&hosts) }

func (c *haClients) stop() {
	c.cancel()
	c.done.Wait()
}

// repeat calls f with 0, 1, 2… until ctx ends, and pauses after each call.
func repeat(ctx context.Context, pause time.Duration, f func(ctx context.Context, n int)) {
	for n := 0; ctx.Err() == nil; n++ {
		f(ctx, n)
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		}
	}
}

// call makes the nth call of a client, and reports whether it succeeded.
func (c *haClients) call(ctx context.Context, n int, limit time.Duration, f func(context.Context, string) error) bool {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	hosts := *c.hosts.Load()
	err := f(ctx, hosts[n%len(hosts)])
	if err == nil {
		return true
	}
	c.refused.Add(1)
	if ctx.Err() == nil {
		c.failed.Add(1)
	}
	if !retryable(err) {
		c.t.Errorf("%s: an error that clients do not retry: %v", time.Now().UTC().Format(time.TimeOnly), err)
	}
	return false
}

// retry repeats an EC2 call on one host after the other, as an SDK would, and reports whether it succeeded.
func (c *haClients) retry(ctx context.Context, n int, out any, action string, pairs ...string) bool {
	for ; ctx.Err() == nil; n++ {
		if c.call(ctx, n, 10*time.Second, func(ctx context.Context, host string) error {
			return c.h.api.ec2(ctx, host, out, action, pairs...)
		}) {
			return true
		}
		time.Sleep(time.Second)
	}
	return false
}

// launch terminates its instance at once, and skips its turn while two earlier ones are still there. Otherwise
// they would take the capacity that a failover needs.
func (c *haClients) launch(ctx context.Context, n int) {
	var live struct {
		IDs []string `xml:"reservationSet>item>instancesSet>item>instanceId"`
	}
	if !c.retry(ctx, n, &live, "DescribeInstances", "Filter.1.Name", "client-token", "Filter.1.Value.1", c.name+"-*",
		"Filter.2.Name", "instance-state-name", "Filter.2.Value.1", "shutting-down") || len(live.IDs) >= 2 {
		return
	}
	token := fmt.Sprintf("%s-%d", c.name, n)
	var out struct {
		ID string `xml:"instancesSet>item>instanceId"`
	}
	ok := c.retry(ctx, n, &out, "RunInstances", "ImageId", c.h.idle, "InstanceType", "t2.nano", "MinCount", "1",
		"MaxCount", "1", "ClientToken", token)
	if c.launches[token] = out.ID; ok {
		c.retry(ctx, n+1, nil, "TerminateInstances", "InstanceId.1", out.ID, "SkipOsShutdown", "true")
	}
}

func (c *haClients) put(ctx context.Context, n int) {
	path := fmt.Sprintf("%s/%s-%d", haBucket, c.name, n)
	c.objects[path] = c.call(ctx, n, 10*time.Second, func(ctx context.Context, host string) error {
		_, err := c.h.api.s3(ctx, host, "PUT", path, objectBody(path))
		return err
	})
}

// objectBody returns an object's content. Half of all are large enough for radosgw; the database holds the rest.
func objectBody(path string) []byte {
	seed := sha256.Sum256([]byte(path))
	body := make([]byte, []int{6 << 10, 40 << 10}[seed[0]%2])
	rand.NewChaCha8(seed).Read(body)
	return body
}

// probe makes a write that needs only the leader and the database. It gives up early, to notice a new leader.
func (c *haClients) probe(ctx context.Context, n int) {
	if c.call(ctx, n, 2*time.Second, func(ctx context.Context, host string) error {
		return c.h.api.ec2(ctx, host, nil, "CreateTags", "ResourceId.1", c.h.group, "Tag.1.Key", "probe",
			"Tag.1.Value", strconv.Itoa(n))
	}) {
		c.outage.success()
	}
}

// verify stops the clients, and compares the cloud with their records.
func (c *haClients) verify() {
	h := c.h
	h.t.Helper()
	c.stop()
	c.verifyObjects()
	c.verifyLaunches()
	h.step("verified %d launches and %d objects; %d calls were refused or timed out", len(c.launches), len(c.objects),
		c.refused.Load())
}

func (c *haClients) verifyObjects() {
	c.t.Helper()
	hosts, n := *c.hosts.Load(), 0
	left := make([]string, 0, len(c.objects))
	for path := range c.objects {
		left = append(left, path)
	}
	c.h.wait("all objects have been read", func() error {
		for ; len(left) > 0; left, n = left[1:], n+1 {
			path := left[0]
			ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
			got, err := c.h.api.s3(ctx, hosts[n%len(hosts)], "GET", path, nil)
			cancel()
			e, _ := errors.AsType[*apiError](err)
			switch {
			case e != nil && e.status == http.StatusNotFound:
				if c.objects[path] {
					c.t.Errorf("an acknowledged object is missing: %v", err)
				}
			case err != nil:
				return err
			case !bytes.Equal(got, objectBody(path)):
				c.t.Errorf("%s has other content than was put (%d bytes)", path, len(got))
			}
		}
		return nil
	})
}

func (c *haClients) verifyLaunches() {
	c.t.Helper()
	host := (*c.hosts.Load())[0]
	found := map[string][]string{}
	c.h.wait("all of the clients' instances are terminated", func() error {
		ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
		defer cancel()
		var out struct {
			Instances []struct {
				ID    string `xml:"instanceId"`
				Token string `xml:"clientToken"`
				State string `xml:"instanceState>name"`
			} `xml:"reservationSet>item>instancesSet>item"`
		}
		err := c.h.api.ec2(ctx, host, &out, "DescribeInstances", "Filter.1.Name", "client-token", "Filter.1.Value.1",
			c.name+"-*")
		clear(found)
		for _, i := range out.Instances {
			found[i.Token] = append(found[i.Token], i.ID)
			if i.State != "terminated" { // the client was stopped between its two calls, or the node is not done
				err = errors.Join(err, fmt.Errorf("%s is %s", i.ID, i.State),
					c.h.api.ec2(ctx, host, nil, "TerminateInstances", "InstanceId.1", i.ID, "SkipOsShutdown", "true"))
			}
		}
		return err
	})
	for token, id := range c.launches {
		if got := found[token]; len(got) > 1 || id != "" && !slices.Contains(got, id) {
			c.t.Errorf("the launch with the client token %s was acknowledged as %q, and the cloud has %q", token, id, got)
		}
	}
}
