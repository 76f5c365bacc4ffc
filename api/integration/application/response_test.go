package application

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"eucad/api/service"
	"eucad/api/service/servicetest"
	"eucad/store/base/budget"
	"eucad/store/base/trouble"
)

// stalledClients read no large response until they resume.
type stalledClients struct {
	*messagingSite
	stalled, throttled, served atomic.Int64
	resumed                    chan struct{}
	calls                      sync.WaitGroup
}

type stalledWriter struct {
	http.ResponseWriter
	clients *stalledClients
}

func (w stalledWriter) Write(b []byte) (int, error) {
	if len(b) > 32<<10 {
		w.clients.stalled.Add(1)
		<-w.clients.resumed
	}
	return w.ResponseWriter.Write(b)
}

// stall makes the clients of the first account stall.
func (s *messagingSite) stall() *stalledClients {
	c := &stalledClients{messagingSite: s, resumed: make(chan struct{})}
	s.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.Contains(r.Header.Get("Authorization"), s.Other.KeyID) {
			w = stalledWriter{w, c}
		}
		s.API().ServeHTTP(w, r)
	})
	return c
}

// start makes a call that may fail with that code, and returns when it waits.
func (c *stalledClients) start(code string, call func() *servicetest.Response) {
	c.calls.Go(func() {
		switch r := call(); r.Code() {
		case "":
			c.served.Add(1)
		case code:
			c.throttled.Add(1)
		default:
			c.t.Errorf("got %s, want %s", r.Body, code)
		}
	})
	synctest.Wait()
}

func (c *stalledClients) resume() {
	close(c.resumed)
	c.calls.Wait()
}

// addUnsent stands for unsent responses of an account.
func (s *messagingSite) addUnsent(account string, mib int) {
	for range mib {
		r := s.FrontEnd().API().(*service.Handler).Budget.NewResponse(s.t.Context(), account)
		s.equal("a response fits", r.Hold(budget.Key{}, 1<<20, budget.Overdraft), true)
	}
}

func TestUnsentResponsesCount(t *testing.T) {
	t.Parallel()
	large := strings.Repeat("x", 200_000)
	type call = func() *servicetest.Response
	for name, tt := range map[string]struct {
		code    string
		prepare func(s *messagingSite, c *servicetest.Client, bucket string) call
	}{
		"XML": {"RequestLimitExceeded", func(_ *messagingSite, c *servicetest.Client, _ string) call {
			id := c.Query("ec2:DescribeVpcs").OK().Field("vpcId")
			members := []string{"ResourceId.1", id}
			for n := range 50 {
				at := fmt.Sprint("Tag.", n+1)
				members = append(members, at+".Key", fmt.Sprint("k", n), at+".Value", large[:256])
			}
			for n := range 6 {
				members = append(members, fmt.Sprint("ResourceId.", n+2),
					c.Query("ec2:CreateSecurityGroup", "GroupName", fmt.Sprint("g", n), "GroupDescription", "g").Field("groupId"))
			}
			c.Query("ec2:CreateTags", members...).OK()
			return func() *servicetest.Response { return c.Query("ec2:DescribeTags") }
		}},
		"messages": {"RequestThrottled", func(s *messagingSite, c *servicetest.Client, _ string) call {
			q := s.queueOf(c, "q", "VisibilityTimeout", "0")
			q.send(large).OK()
			return func() *servicetest.Response { return q.call("ReceiveMessage") }
		}},
		"download": {"SlowDown", func(_ *messagingSite, c *servicetest.Client, bucket string) call {
			c.REST("s3", "PUT", bucket, "").OK()
			c.REST("s3", "PUT", bucket+"/k", large).OK()
			return func() *servicetest.Response { return c.REST("s3", "GET", bucket+"/k", "") }
		}},
		"listing": {"SlowDown", func(_ *messagingSite, c *servicetest.Client, bucket string) call {
			c.REST("s3", "PUT", bucket, "").OK()
			for n := range 20 {
				c.REST("s3", "PUT", fmt.Sprint(bucket, "/", n, strings.Repeat("%26", 1000)), "").OK()
			}
			return func() *servicetest.Response { return c.REST("s3", "GET", bucket, "") }
		}},
	} {
		t.Run(name, func(t *testing.T) {
			play(t, func(s *messagingSite) {
				const clients = 12
				mine, theirs := tt.prepare(s, s.Root, "/mine"), tt.prepare(s, s.Other, "/theirs")
				s.addUnsent(s.Root.Account, 63)
				c := s.stall()
				for range clients {
					c.start(tt.code, mine)
				}
				theirs().OK()
				s.Root.Query("ec2:DescribeTags", "MaxResults", "5").OK()
				sleep(45)
				stalled := c.stalled.Load()
				c.start(tt.code, mine) // it waits for the others
				c.resume()
				s.equal("eucad doctor names the account", slices.ContainsFunc(s.FrontEnd().DB().Troubles().All(),
					func(t trouble.Trouble) bool { return t.What == "account "+s.Root.Account }), true)
				s.equal("some were throttled, and some stalled", stalled > 0 && stalled < clients, true)
				s.equal("served, throttled", []int64{c.served.Load(), c.throttled.Load()}, []int64{stalled + 1, clients - stalled})
			})
		})
	}
}

func TestReadWaitsForAnAnswerOfUnknownSize(t *testing.T) {
	play(t, func(s *messagingSite) {
		all := s.Root.Query("ec2:DescribeInstanceTypes").OK()
		s.addUnsent(s.Root.Account, 32)
		last := s.FrontEnd().API().(*service.Handler).Budget.NewResponse(s.t.Context(), s.Root.Account)
		s.Must(last.Await(s.t.Context(), 32<<20))
		c := s.stall()
		c.start("", func() *servicetest.Response {
			r := s.Root.Query("ec2:DescribeInstanceTypes")
			if len(r.Body) != len(all.Body) {
				t.Errorf("the answer has %d bytes, want %d", len(r.Body), len(all.Body))
			}
			return r
		})
		early := c.stalled.Load()
		last.End()
		c.resume()
		s.equal("sent early, served", []int64{early, c.served.Load()}, "[0 1]")
	})
}

// A poll cannot know the size of its answer, and cannot run again.
func TestPollsOverdrawOnlySoFar(t *testing.T) {
	play(t, func(s *messagingSite) {
		const clients = 6
		q := s.queue("q")
		s.addUnsent(s.Root.Account, 95)
		c := s.stall()
		for range clients {
			c.start("Unavailable", func() *servicetest.Response { return q.call("ReceiveMessage", "WaitTimeSeconds", 20) })
		}
		for range clients {
			q.send(strings.Repeat("x", 200_000)).OK()
		}
		sleep(1)
		c.resume()
		s.equal("served, dropped", []int64{c.served.Load(), c.throttled.Load()}, "[2 4]")
	})
}

func TestStrangersDownloadsCountApart(t *testing.T) {
	play(t, func(s *messagingSite) {
		unsigned := &servicetest.Client{Site: s.Site}
		for bucket, c := range map[string]*servicetest.Client{"/mine": s.Root, "/theirs": s.Other} {
			c.REST("s3", "PUT", bucket, "").OK()
			c.REST("s3", "DELETE", bucket+"?publicAccessBlock=", "").OK()
			c.REST("s3", "PUT", bucket+"?policy=", `{"Statement": [{"Effect": "Allow", "Principal": "*",
				"Action": "s3:GetObject", "Resource": "arn:aws:s3:::`+bucket[1:]+`/*"}]}`).OK()
			c.REST("s3", "PUT", bucket+"/k", strings.Repeat("x", 200_000)).OK()
		}
		s.addUnsent("anonymous/"+s.Root.Account, 64)
		unsigned.REST("s3", "GET", "/mine/k", "").Fails("SlowDown")
		unsigned.REST("s3", "GET", "/theirs/k", "").OK()
		s.Root.REST("s3", "GET", "/mine/k", "").OK()
	})
}
