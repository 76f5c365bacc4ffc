package model

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"

	"eucad/api/sigv4/sigv4test"
)

// These loads keep the front end's memory or disk, where the others keep its processors busy.

// slowLoadTime is longer than a call may wait for its account's budget.
const slowLoadTime = 45 * time.Second

// addRules gives the account security groups of 60 rules. DescribeSecurityGroupRules returns 38 MiB for 1,000.
func (t *loader) addRules(groups int) {
	for ; t.groups < groups; t.groups++ {
		name := fmt.Sprint("rules", t.groups)
		t.do("ec2:CreateSecurityGroup", "GroupName", name, "GroupDescription", name)
		members := []any{"GroupName", name, "IpPermissions.1.IpProtocol", "tcp", "IpPermissions.1.FromPort", 1,
			"IpPermissions.1.ToPort", 1}
		for rule := range 60 {
			at := fmt.Sprint("IpPermissions.1.IpRanges.", rule+1)
			members = append(members, at+".CidrIp", fmt.Sprintf("10.0.%d.0/24", rule),
				at+".Description", strings.Repeat("x", 255))
		}
		t.do("ec2:AuthorizeSecurityGroupIngress", members...)
	}
}

// readSlowly reads a body after a pause, so many bytes every 1/8 s, and drops it. The front end may cut it off.
func (t *loader) readSlowly(ctx context.Context, pause time.Duration, bytes int64) func(io.Reader) ([]byte, error) {
	return func(body io.Reader) (_ []byte, err error) {
		for wait := pause; err == nil; wait = time.Second / 8 {
			select {
			case <-time.After(wait):
				_, err = io.CopyN(io.Discard, body, bytes)
			case <-ctx.Done():
				return nil, ctx.Err()
			}
		}
		if !errors.Is(err, io.EOF) {
			t.refused.Add(1)
		}
		return nil, nil
	}
}

func (t *loader) describeSlowly(clients int, pause time.Duration, bytes int64) {
	ctx, cancel := context.WithTimeout(t.c.t.Context(), slowLoadTime)
	defer cancel()
	t.atOnce(ctx, clients, t.requestWith(t.readSlowly(ctx, pause, bytes), "ec2:DescribeSecurityGroupRules"))
}

// slowReaders read 15 MiB at 256 KiB a second.
func (t *loader) slowReaders() func() {
	t.addRules(400)
	return func() { t.describeSlowly(100, 0, 32<<10) }
}

// pausedReaders wait for 20 seconds, and then read 38 MiB at once.
func (t *loader) pausedReaders() func() {
	t.addRules(1000)
	return func() { t.describeSlowly(50, 20*time.Second, 1<<30) }
}

// slowAccounts are all but those of the loader and the probes. Each has slowReaders.
func (t *loader) slowAccounts() func() {
	var runs []func()
	var accounts []*loader
	for n := 2; n < len(t.site.accounts); n++ {
		other := newLoader(t.site, n)
		accounts, runs = append(accounts, other), append(runs, other.slowReaders())
	}
	return func() {
		var running sync.WaitGroup
		for _, run := range runs {
			running.Go(run)
		}
		running.Wait()
		for _, other := range accounts {
			t.refused.Add(other.refused.Load())
		}
	}
}

// slowDownloads are 1,000 of an object of 16 MiB, at 64 KiB a second. They begin within 10 seconds.
func (t *loader) slowDownloads() func() {
	t.call("s3", "PUT", "/downloads", nil)
	t.call("s3", "PUT", "/downloads/object", pattern(1, 16<<20))
	return func() {
		ctx, cancel := context.WithTimeout(t.c.t.Context(), slowLoadTime)
		defer cancel()
		starts := time.Tick(10 * time.Millisecond)
		t.atOnce(ctx, 1000, func(ctx context.Context) (string, error) {
			<-starts
			r, err := http.NewRequestWithContext(ctx, "GET", strings.TrimSuffix(t.Endpoint, "/")+"/downloads/object", nil)
			if err != nil {
				return "", err
			}
			r.Header.Set("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD")
			sigv4test.SignFor("s3", r, "UNSIGNED-PAYLOAD", t.AccessKeyID, t.SecretAccessKey)
			return t.exchange("s3:GetObject", r, t.readSlowly(ctx, 0, 8<<10))
		})
	}
}

// growingRows makes small requests that each store a copy of 16 KB of user data, until they meet a limit or time is up.
func (t *loader) growingRows() func() {
	t.do("ec2:CreateLaunchTemplate", "LaunchTemplateName", "growing",
		"LaunchTemplateData.UserData", base64.StdEncoding.EncodeToString(pattern(1, 16_000)))
	return func() {
		ctx, cancel := context.WithTimeout(t.c.t.Context(), 2*loadTime)
		defer cancel()
		for ticks := time.Tick(probeEvery); ctx.Err() == nil; <-ticks {
			t.burst(ctx, 8, "ec2:CreateLaunchTemplateVersion", "LaunchTemplateName", "growing", "SourceVersion", 1,
				"LaunchTemplateData.InstanceType", "t2.nano")
		}
	}
}
