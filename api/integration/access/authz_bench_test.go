package access

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"eucad/api/authz"
	"eucad/api/iam/directory"
	"eucad/api/service/servicetest"
	"eucad/roles/config"
	"eucad/roles/sim"
	"eucad/scripts/tier"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/iam"
)

// fiftyStatements returns 10 policies of 5 statements. Those that allow the measured calls are last.
func fiftyStatements() (policies []string) {
	for n := range 9 {
		policies = append(policies, servicetest.Policy(
			fmt.Sprintf(`"Effect": "Allow", "Action": ["s3:Get*", "s3:PutObject"], "Resource": "arn:aws:s3:::team%d/*"`, n),
			fmt.Sprintf(`"Effect": "Allow", "Action": ["ec2:StartInstances", "ec2:StopInstances"], "Resource": "*",
				"Condition": {"StringEquals": {"ec2:ResourceTag/team": "team%d"}}`, n),
			fmt.Sprintf(`"Effect": "Deny", "Action": "ec2:RunInstances", "Resource": "arn:aws:ec2:*:*:instance/*",
				"Condition": {"StringLike": {"ec2:InstanceType": "p%d.*"}}`, n),
			fmt.Sprintf(`"Effect": "Allow", "Action": "ssm:GetParameter*", "Resource": "arn:aws:ssm:*:*:parameter/%d/*"`, n),
			`"Effect": "Allow", "Action": "iam:*AccessKey*", "Resource": "arn:aws:iam::*:user/${aws:username}"`))
	}
	return append(policies, servicetest.Policy(
		`"Effect": "Deny", "Action": "*", "Resource": "*",
			"Condition": {"NotIpAddress": {"aws:SourceIp": ["127.0.0.0/8", "192.0.2.0/24"]}}`,
		`"Effect": "Allow", "Action": "ec2:Describe*", "Resource": "*"`,
		`"Effect": "Allow", "Action": "ec2:RunInstances", "NotResource": "arn:aws:ec2:*:*:instance/*"`,
		`"Effect": "Allow", "Action": "ec2:RunInstances", "Resource": "arn:aws:ec2:*:*:instance/*",
			"Condition": {"StringEquals": {"ec2:InstanceType": "t2.nano"}}`,
		`"Effect": "Allow", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::bucket/*"`))
}

// BenchmarkUserRate makes the same calls as the root user and as a user, in turns.
func BenchmarkUserRate(b *testing.B) {
	b.Run("loopback", func(b *testing.B) {
		s := servicetest.New(b)
		server := httptest.NewServer(s.API())
		defer server.Close()
		s.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			r.URL.Host, r.RequestURI = server.Listener.Addr().String(), ""
			response, err := server.Client().Do(r)
			s.Must(err)
			defer response.Body.Close()
			w.WriteHeader(response.StatusCode)
			_, err = io.Copy(w, response.Body)
			s.Must(err)
		})
		compareRates(b, s)
	})
	b.Run("in-process", func(b *testing.B) { compareRates(b, servicetest.New(b)) }) // where HTTP hides nothing
}

func compareRates(b *testing.B, s *servicetest.Site) {
	_, err := s.AddHosts(b.Context(), sim.HostOptions{Node: sim.Node("node", "test-1a",
		cloud.Capacity{CPUs: 1 << 14, MemoryMiB: 1 << 24, DiskGiB: 1 << 20}, config.Default().Overcommit)})
	s.Must(err)
	image, _, err := s.AddImage(b.Context(), s.Root.Account, "image", 1)
	s.Must(err)
	s.Hold() // or the node's work would fall into either turn
	launch := func(c *servicetest.Client) {
		c.Query("ec2:RunInstances", "ImageId", image.ID, "InstanceType", "t2.nano", "MinCount", "1", "MaxCount", "1").OK()
	}
	for range 10 {
		launch(s.Root)
	}
	s.Root.REST("s3", http.MethodPut, "/bucket", "").OK()
	s.Root.REST("s3", http.MethodPut, "/bucket/key", strings.Repeat("x", 4096)).OK()
	clients := [2]*servicetest.Client{s.Root, s.Root.AddUser("user", fiftyStatements()...)}
	compare := func(call func(*servicetest.Client)) func(*testing.B) {
		return func(b *testing.B) {
			var took [2]time.Duration
			for n := 0; b.Loop(); n++ {
				for turn := range clients {
					who := (n + turn) % 2 // each goes first in half of the rounds
					start := time.Now()
					call(clients[who])
					took[who] += time.Since(start)
				}
			}
			b.ReportMetric(took[0].Seconds()/took[1].Seconds(), "x-root")
		}
	}
	b.Run("DescribeInstances", compare(func(c *servicetest.Client) { c.Query("ec2:DescribeInstances").OK() }))
	b.Run("GetObject", compare(func(c *servicetest.Client) { c.REST("s3", http.MethodGet, "/bucket/key", "").OK() }))
	b.Run("RunInstances", compare(launch))
}

// deciderAmong returns a function that looks up the next of so many users, and decides on a permission for it.
func deciderAmong(b *testing.B, users int) func() {
	s := servicetest.New(b)
	principals := make([]*cloud.Principal, users)
	s.Must(s.Write(b.Context(), func(ctx context.Context, tx store.Tx) error {
		var arns []string
		for n, document := range fiftyStatements() {
			p := iam.Policy{ID: iam.NewID("ANPA"), AccountID: s.Root.Account, Name: fmt.Sprint("policy", n), Path: "/",
				Versions: []iam.PolicyVersion{{Number: 1, Document: document}}, Default: 1, Latest: 1}
			arns = append(arns, p.ARN())
			if err := iam.Policies.Add(ctx, tx, p); err != nil {
				return err
			}
		}
		for n := range principals {
			e := iam.Entity{ID: iam.NewID("AIDA"), AccountID: s.Root.Account, Type: iam.User, Name: fmt.Sprint("user", n),
				Path: "/", Attached: arns}
			principals[n] = &cloud.Principal{Type: cloud.IAMUser, Account: e.AccountID, ID: e.ID, ARN: e.ARN()}
			if err := iam.Entities.Add(ctx, tx, e); err != nil {
				return err
			}
		}
		return nil
	}))
	d, next := directory.New(s.FrontEnd().DB()), 0
	caller := authz.NewHTTPCaller(new(authz.Identity), "s3", "test-1", httptest.NewRequest("GET", "/", nil), time.Now())
	permission := authz.Permission{Action: "s3:GetObject", Resource: "arn:aws:s3:::bucket/key"}
	decide := func() {
		p := principals[next%users]
		next++
		var err error
		if caller.Identity, err = d.Identity(b.Context(), p.ID, p.Account, p); err != nil {
			b.Fatal(err)
		}
		if !caller.Decide(&permission).Allowed {
			b.Fatal("denied")
		}
	}
	for range users {
		decide()
	}
	return decide
}

// BenchmarkDecision compares decisions among 10,000 users with those among 100. One round is 100 of each.
func BenchmarkDecision(b *testing.B) {
	many := 200
	if tier.Full() {
		many = 10_000
	}
	deciders := [2]func(){deciderAmong(b, 100), deciderAmong(b, many)}
	var took [2]time.Duration
	b.ReportAllocs()
	for b.Loop() {
		for i, decide := range deciders {
			start := time.Now()
			for range 100 {
				decide()
			}
			took[i] += time.Since(start)
		}
	}
	b.ReportMetric(took[1].Seconds()/took[0].Seconds(), "x-100-users")
	b.ReportMetric(float64(took[1].Nanoseconds())/float64(100*b.N), "ns/decision")
}
