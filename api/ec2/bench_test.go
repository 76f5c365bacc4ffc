package ec2_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"eucad/api/ec2/action"
	"eucad/api/service"
	"eucad/api/sigv4"
	"eucad/api/sigv4/sigv4test"
	"eucad/roles/sim"
	"eucad/scripts/tier"
	"eucad/store"
	"eucad/store/base/metric"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/schema"
	"eucad/store/sql/postgres"
	"eucad/store/sql/postgres/pgtest"
)

const benchKey, benchSecret = "AKIABENCHBENCHBENCH1", "secret"

// signed returns a POST of form to u, signed as the AWS CLI signs.
func signed(tb testing.TB, u, form string) *http.Request {
	r, err := sigv4test.Post(u, form, benchKey, benchSecret)
	if err != nil {
		tb.Fatal(err)
	}
	return r
}

// benchSite returns a site with n instances of alice's behind the real signature check.
func benchSite(b *testing.B, n int, change ...func(*sim.Options)) (*site, http.Handler) {
	const subnet = 4000 // a default subnet has 4,091 addresses
	var zones []string
	for z := range n/subnet + 3 {
		zones = append(zones, "test-1"+string(rune('a'+z)))
	}
	c := newSite(b, func(o *sim.Options) {
		o.Config.PublicRange, o.Zones = netip.MustParsePrefix("10.0.0.0/8"), zones
		for _, f := range change {
			f(o)
		}
	})
	for _, z := range zones {
		c.addNode(cloud.Node{Name: "big-" + z, Zone: z, CPUs: 1 << 24, MemoryMiB: 1 << 40, DiskGiB: 1 << 30})
	}
	for done := 0; done < n; done += 1000 {
		zone := zones[done/subnet]
		form := fmt.Sprintf("Action=RunInstances&ImageId=ami-#1&InstanceType=t2.nano&Placement.AvailabilityZone=%[2]s"+
			"&MinCount=%[1]d&MaxCount=%[1]d", min(n-done, 1000), zone)
		if code, body := c.call("alice", form); code != http.StatusOK { // not c.must, which names all ids anew
			b.Fatalf("%s: %d %s", form, code, body)
		}
	}
	c.settle()
	c.name(firstInstance(c), "i-#one")
	c.alone()
	v := &sigv4.Verifier{Key: func(context.Context, string) (sigv4.Credential, error) {
		return sigv4.Credential{Secret: benchSecret, AccountID: c.account["alice"]}, nil
	}}
	return c, (&service.Handler{PageKey: []byte("pages"), Verify: v.Verify}).Add(*bareService(c.env))
}

// alone ends the cloud and has its store served by the API and nothing else, so that
// a benchmark measures that.
func (c *site) alone() {
	c.t.Helper()
	if err := c.cloud.Close(); err != nil {
		c.t.Fatal(err)
	}
	var term *postgres.Term
	if url := c.opt.Config.Database; url != "" {
		database, err := postgres.Parse(url, "")
		if err != nil {
			c.t.Fatal(err)
		}
		term = pgtest.Term(c.t, database)
	}
	db, err := schema.Open(c.cloud.StoreFile(), store.WithPostgres(term))
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { db.Close() })
	c.bare = db
	c.env = &action.Env{DB: db, Cfg: action.Config{Site: c.opt.Config.Site, Types: cloud.NewTypes(),
		Zones: func() []string { return c.opt.Zones }}}
	v := &sigv4.Verifier{Key: func(ctx context.Context, id string) (cred sigv4.Credential, err error) {
		err = db.Read(ctx, func(rx store.Rx) error {
			k, secret, _, err := rx.AccessKey(ctx, id)
			cred = sigv4.Credential{Secret: secret, AccountID: k.AccountID}
			return err
		})
		return cred, err
	}}
	c.handler = (&service.Handler{PageKey: []byte("pages"), Verify: v.Verify}).Add(*bareService(c.env))
}

func firstInstance(c *site) (id string) {
	if err := c.db().Read(c.ctx(), func(rx store.Rx) error {
		list, err := ec2.Instances.List(c.ctx(), rx, c.account["alice"])
		if len(list) > 0 {
			id = list[0].ID
		}
		return err
	}); err != nil {
		c.t.Fatal(err)
	}
	return id
}

// BenchmarkDescribeInstances compares describing instances, signature and
// filters included, with a bare handler that returns the same bytes. The two
// take turns. ratio is bare time by ours: 1 is as fast as bare.
func BenchmarkDescribeInstances(b *testing.B) {
	for _, n := range []int{20, 1000} {
		for _, filter := range []string{"",
			"&Filter.1.Name=instance-state-name&Filter.1.Value.1=running&Filter.2.Name=vpc-id&Filter.2.Value.1=vpc-*"} {
			b.Run(fmt.Sprintf("n=%d/filters=%v", n, filter != ""), func(b *testing.B) {
				_, handler := benchSite(b, n)
				compare(b, handler, "Action=DescribeInstances&Version=2016-11-15"+filter)
			})
		}
	}
}

// compare runs a call against ours and against a bare handler, in turns.
func compare(b *testing.B, handler http.Handler, form string) {
	ours := httptest.NewServer(handler)
	defer ours.Close()
	req := signed(b, ours.URL, form)
	want := do(b, req, form)
	bare := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		w.Header().Set("Content-Type", "text/xml;charset=UTF-8")
		w.Write(want)
	}))
	defer bare.Close()
	bareReq := signed(b, bare.URL, form)
	var tOurs, tBare time.Duration
	b.SetBytes(int64(len(want)))
	for b.Loop() {
		start := time.Now()
		do(b, req, form)
		mid := time.Now()
		do(b, bareReq, form)
		tOurs, tBare = tOurs+mid.Sub(start), tBare+time.Since(mid)
	}
	b.ReportMetric(float64(tBare)/float64(tOurs), "ratio")
	b.ReportMetric(float64(tOurs.Microseconds())/float64(b.N), "µs/describe")
}

func do(tb testing.TB, r *http.Request, form string) []byte {
	r.Body = io.NopCloser(strings.NewReader(form))
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		tb.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		tb.Fatalf("%s: %s, %v\n%.1000s", form, resp.Status, err, body)
	}
	return body
}

// BenchmarkDescribePages reads all pages of an account with many instances, a
// thousand on each, as AWS's paginators do, while the account's view is there.
func BenchmarkDescribePages(b *testing.B) {
	for _, n := range []int{full(5000), full(25_000)} {
		b.Run(fmt.Sprintf("n=%d", n), func(b *testing.B) {
			_, handler := benchSite(b, n)
			srv := httptest.NewServer(handler)
			defer srv.Close()
			pages, size, seen := 0, 0, 0
			readPages(b, srv.URL, func(page []byte) { // makes the view
				pages, size, seen = pages+1, size+len(page), seen+bytes.Count(page, []byte("<instanceId>"))
			})
			if seen < n {
				b.Fatalf("%d of %d instances are on the pages", seen, n)
			}
			for b.Loop() {
				gotPages, got := 0, 0 // to look for instances again would take longer than to read them
				readPages(b, srv.URL, func(page []byte) { gotPages, got = gotPages+1, got+len(page) })
				if gotPages != pages || got != size {
					b.Fatalf("%d bytes on %d pages, at first %d on %d", got, gotPages, size, pages)
				}
			}
			b.ReportMetric(float64(b.Elapsed().Milliseconds())/float64(b.N), "ms/all-pages")
		})
	}
}

// readPages has see look at each page of DescribeInstances, whose memory the next one takes.
func readPages(b *testing.B, u string, see func(page []byte)) {
	var body bytes.Buffer
	for token := ""; ; {
		form := "Action=DescribeInstances&Version=2016-11-15&MaxResults=1000"
		if token != "" {
			form += "&NextToken=" + token
		}
		resp, err := http.DefaultClient.Do(signed(b, u, form))
		if err != nil {
			b.Fatal(err)
		}
		body.Reset()
		if _, err = body.ReadFrom(resp.Body); err != nil || resp.StatusCode != http.StatusOK {
			b.Fatalf("%s: %v", resp.Status, err)
		}
		resp.Body.Close()
		see(body.Bytes())
		_, rest, more := bytes.Cut(body.Bytes()[:min(body.Len(), 1000)], []byte("<nextToken>"))
		if !more {
			return
		}
		next, _, _ := bytes.Cut(rest, []byte("<"))
		token = string(next)
	}
}

// BenchmarkDescribeOne describes one instance of many, while the account's
// view is there (warm) and not (cold).
func BenchmarkDescribeOne(b *testing.B) {
	for _, n := range []int{100, full(10_000)} {
		c, _ := benchSite(b, n)
		for _, warm := range []bool{false, true} {
			b.Run(fmt.Sprintf("of=%d/warm=%v", n, warm), func(b *testing.B) {
				if warm {
					c.must("Action=DescribeInstances&MaxResults=5")
				}
				form := c.randomText("Action=DescribeInstances&InstanceId.1=") + c.random["i-#one"]
				for b.Loop() {
					if code, body := c.call("alice", form); code != 200 {
						b.Fatal(body)
					}
				}
			})
		}
	}
}

// BenchmarkRunInstances launches from 8 clients over HTTP, signature included:
// each as soon as it has an answer, which tells how many launches a second
// there can be; and 1,500 a second in all, which tells how long one takes then.
func BenchmarkRunInstances(b *testing.B) {
	b.Run("rate=max", func(b *testing.B) { benchRunInstances(b, 2, 0) })
	b.Run("rate=1500", func(b *testing.B) { benchRunInstances(b, 2, 1500) })
}

// BenchmarkRunInstancesOn1000Nodes does the same in a cloud of that size.
func BenchmarkRunInstancesOn1000Nodes(b *testing.B) { benchRunInstances(b, 1000, 0) }

// BenchmarkMetrics tells what part of that the metrics of a call are. Runs with and without would differ by more than
// that by chance.
func BenchmarkMetrics(b *testing.B) {
	benchRunInstances(b, 2, 0)
	b.StopTimer()
	const calls = 100_000
	begun := time.Now()
	for range calls {
		metric.Call("ec2", "RunInstances", "OK", time.Millisecond)
	}
	b.ReportMetric(100*(time.Since(begun).Seconds()/calls)/(b.Elapsed().Seconds()/float64(b.N)), "%-metrics")
}

// benchRunInstances launches at rate a second, as fast as it can for 0. It returns the µs of CPU time per launch.
func benchRunInstances(b *testing.B, nodes int, rate float64, change ...func(*sim.Options)) float64 {
	const clients, accounts = 8, 64
	c, _ := benchSite(b, 1, change...)
	c.write(func(tx store.Tx) error {
		for n := 2; n < nodes; n++ {
			node := cloud.Node{Name: fmt.Sprintf("n%04d", n), Zone: "test-1a", Arch: "x86_64", Kind: "sim",
				CPUs: 1 << 24, MemoryMiB: 1 << 40, DiskGiB: 1 << 40}
			if err := ec2.Nodes.Put(c.ctx(), tx, node); err != nil {
				return err
			}
		}
		return nil
	})
	ids := make([]string, accounts)
	c.write(func(tx store.Tx) error {
		for n := range ids {
			a, err := tx.AddAccount(c.ctx(), fmt.Sprint("bench", n))
			if err != nil {
				return err
			}
			ids[n] = a.ID
			a.Limits.Set = map[string]int64{cloud.QuotaVCPUs: 1 << 30} // which are looked at
			if err := store.Accounts.Put(c.ctx(), tx, a); err != nil {
				return err
			}
			if err := ec2.AddNetwork(c.ctx(), tx, new(cloud.NewDefaultNetwork(a.ID, []string{"test-1a"}))); err != nil {
				return err
			}
		}
		return nil
	})
	// Each client has an account of its own, and another one before the default
	// subnet's 4,091 addresses are gone.
	var turn atomic.Int64
	v := &sigv4.Verifier{Key: func(context.Context, string) (sigv4.Credential, error) {
		n := turn.Add(1)
		return sigv4.Credential{Secret: benchSecret, AccountID: ids[(n/(clients*4000)*clients+n%clients)%accounts]}, nil
	}}
	srv := httptest.NewServer((&service.Handler{PageKey: []byte("pages"), Verify: v.Verify}).Add(*bareService(c.env)))
	defer srv.Close()
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: clients}}
	form := "Action=RunInstances&Version=2016-11-15&InstanceType=t2.nano&MinCount=1&MaxCount=1&ImageId=" +
		url.QueryEscape(c.random["ami-#1"])

	var mu sync.Mutex
	var took []time.Duration
	var wg sync.WaitGroup
	left := atomic.Int64{}
	left.Store(int64(b.N))
	cpu := cpuTime()
	b.ResetTimer()
	for n := range clients {
		wg.Go(func() {
			req := signed(b, srv.URL, form)
			var mine []time.Duration
			var every, due time.Duration
			if rate > 0 {
				every = time.Duration(clients / rate * float64(time.Second))
				due = every * time.Duration(n) / clients
			}
			for begun := time.Now(); left.Add(-1) >= 0; due += every {
				start := time.Now()
				if rate > 0 { // a late request counts from when it was due
					start = begun.Add(due)
					time.Sleep(time.Until(start))
				}
				req.Body = io.NopCloser(strings.NewReader(form))
				resp, err := client.Do(req)
				if err != nil {
					b.Error(err)
					return
				}
				body, _ := io.ReadAll(resp.Body)
				resp.Body.Close()
				if resp.StatusCode != 200 || !bytes.Contains(body, []byte("<instanceId>i-")) {
					b.Errorf("%s %s", resp.Status, body)
					return
				}
				mine = append(mine, time.Since(start))
			}
			mu.Lock()
			took = append(took, mine...)
			mu.Unlock()
		})
	}
	wg.Wait()
	b.StopTimer()
	slices.Sort(took)
	if len(took) > 0 {
		b.ReportMetric(float64(took[len(took)/2].Microseconds()), "µs-median")
		b.ReportMetric(float64(took[len(took)*99/100].Microseconds()), "µs-p99")
	}
	b.ReportMetric(float64(len(took))/b.Elapsed().Seconds(), "launches/s")
	each := float64((cpuTime() - cpu).Microseconds()) / float64(len(took))
	b.ReportMetric(each, "µs-cpu/launch")
	return each
}

// cpuTime returns the processor time this process has used: unlike time, it
// says the same on a busy machine.
func cpuTime() time.Duration {
	var u syscall.Rusage
	syscall.Getrusage(syscall.RUSAGE_SELF, &u)
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// full returns n for scripts/bench, and less for those who only see that a benchmark works.
func full(n int) int {
	if !tier.Full() {
		return n / 20
	}
	return n
}
