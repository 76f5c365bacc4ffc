package application

import (
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"eucad/api/service/servicetest"
	"eucad/roles/plan"
	"eucad/scripts/tier"
	"eucad/store"
	"eucad/store/module/elb"
)

const logService = `{"Service": "logdelivery.elasticloadbalancing.amazonaws.com"}`

// allowLogs lets a principal write Root's logs into the bucket logs, which belongs to Other.
func (s *elbSite) allowLogs(principal, prefix string) {
	s.Other.REST("s3", http.MethodPut, "/logs?policy=", servicetest.Policy(`"Effect": "Allow", "Principal": `+principal+
		`, "Action": "s3:PutObject", "Resource": "arn:aws:s3:::logs/`+prefix+`AWSLogs/`+s.Root.Account+`/*",
		"Condition": {"StringEquals": {"s3:x-amz-acl": "bucket-owner-full-control"}}`)).OK()
}

// logFile waits for the only node in test-1a to be placed, and returns a file of it, and its address.
func (s *elbSite) logFile(lines string) (file plan.AccessLog, addr string) {
	tier.WaitUntil(s.t, "the node is placed", func() bool {
		s.Must(s.Read(s.t.Context(), func(ctx context.Context, rx store.Rx) error {
			nodes, err := elb.NodesOn(ctx, rx, "test-1a")
			for _, n := range nodes {
				file.NodeID, addr = n.ID, n.PublicIP.String()
			}
			return err
		}))
		return file.NodeID != ""
	})
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	z.Write([]byte(lines))
	s.Must(z.Close())
	file.ID, file.End, file.Gzip = "a1", time.Date(2030, 2, 15, 23, 40, 0, 0, time.UTC), b.Bytes()
	return file, addr
}

func (s *elbSite) wantLog(prefix, name, want string) {
	s.t.Helper()
	path := fmt.Sprintf("/logs/%sAWSLogs/%s/elasticloadbalancing/test-1/2030/02/15/%[2]s_elasticloadbalancing_test-1_%s",
		prefix, s.Root.Account, name)
	if got := s.Other.REST("s3", http.MethodGet, path, "").OK().Body; got != want {
		s.t.Errorf("%s = %q, want %q", path, got, want)
	}
}

func TestAccessLogs(t *testing.T) {
	s := newELBSite(t)
	enable := elbAttributes("AccessLog.Enabled=true AccessLog.S3BucketName=logs AccessLog.S3BucketPrefix=shop")
	s.call(createWeb).OK()
	s.call(enable).Fails(misconfigured, "does not exist")
	s.Other.REST("s3", http.MethodPut, "/logs", "").OK()
	s.Other.REST("s3", http.MethodPut, "/logs?versioning=",
		"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>").OK()
	s.call(enable).Fails(misconfigured, "Access Denied for bucket: logs", "logdelivery.elasticloadbalancing")
	s.allowLogs(`{"AWS": "arn:aws:iam::127311923021:root"}`, "shop/")
	callAs(s.Other, createWeb, "AvailabilityZones.member.1=test-1b").OK()
	callAs(s.Other, enable).Fails(misconfigured, "Access Denied")
	callAs(s.Other, enable+"/AWSLogs/"+s.Root.Account).Fails(misconfigured, "must not contain AWSLogs")
	s.call(enable).OK("<EmitInterval>60<")
	s.Other.REST("s3", http.MethodGet, "/logs/shop/AWSLogs/"+s.Root.Account+"/ELBAccessLogTestFile", "").OK("ELB: web")

	logs := s.FrontEnd().AccessLogs
	file, addr := s.logFile("a line\n")
	wantFiles := func(want int, host string, file plan.AccessLog) {
		t.Helper()
		s.Must(logs.Take(t.Context(), host, file))
		if list := s.Other.REST("s3", http.MethodGet, "/logs?versions=", "").OK().Body; strings.Count(list, ".log<") != want {
			t.Fatalf("the bucket has %s, want %d log files", list, want)
		}
	}
	wantFiles(0, "test-1b", file)
	wantFiles(0, "test-1a", plan.AccessLog{NodeID: file.NodeID, ID: "../a", Gzip: file.Gzip})
	wantFiles(0, "test-1a", plan.AccessLog{NodeID: file.NodeID, ID: "a", Gzip: file.Gzip[:20]})
	wantFiles(1, "test-1a", file)
	wantFiles(1, "test-1a", file)
	s.wantLog("shop/", "web_20300215T2340Z_"+addr+"_a1.log", "a line\n")

	// A refusal is visible until a repetition succeeds.
	arn := elb.ARN("test-1", s.Root.Account, "loadbalancer/web")
	reports := func() int {
		return strings.Count(fmt.Sprint(logs.Failure(arn), s.FrontEnd().DB().Troubles().All()), "must allow s3:PutObject")
	}
	s.allowLogs(logService, "other/")
	file.ID = "a2"
	if err := logs.Take(t.Context(), "test-1a", file); err == nil || reports() != 2 {
		t.Errorf("a refused file returns %v with %d reports, want one for the owner and one for doctor", err, reports())
	}
	s.call(enable).OK() // unchanged
	s.allowLogs(logService, "shop/")
	if wantFiles(2, "test-1a", file); reports() != 0 {
		t.Error("the failure is still reported")
	}

	// The last file arrives after the deletion.
	s.call("DeleteLoadBalancer").OK()
	file.ID = "a3"
	wantFiles(2, "test-1b", file)
	wantFiles(3, "test-1a", file)
}

func TestAccessLogsOfOtherKinds(t *testing.T) {
	s := newELBSite(t)
	s.Other.REST("s3", http.MethodPut, "/logs", "").OK()
	for _, tt := range []struct{ kind, principal, name string }{
		{"application", logService, "app.web.ID_20300215T2340Z_ADDR_a1.log.gz"},
		{"network", `{"Service": "delivery.logs.amazonaws.com"}`, "net.web.ID_20300215T2340Z_a1.log.gz"},
	} {
		arn := s.call("elbv2:CreateLoadBalancer Name=web Type="+tt.kind, "Subnets.1="+s.subnets[0],
			"Subnets.2="+s.subnets[1]).OK().Field("LoadBalancerArn")
		enable := "elbv2:ModifyLoadBalancerAttributes LoadBalancerArn=" + arn +
			within("Attributes.", "1.Key=access_logs.s3.enabled 1.Value=true 2.Key=access_logs.s3.bucket 2.Value=logs")
		s.call(enable).Fails(misconfigured, "Access Denied")
		s.allowLogs(tt.principal, "")
		s.call(enable).OK()
		file, addr := s.logFile(tt.kind)
		s.Must(s.FrontEnd().AccessLogs.Take(t.Context(), "test-1a", file))
		s.wantLog("", strings.NewReplacer("ID", arn[len(arn)-16:], "ADDR", addr).Replace(tt.name), string(file.Gzip))
		s.call("elbv2:DeleteLoadBalancer LoadBalancerArn=" + arn).OK()
	}
}
