package devserver

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"eucad/api/sigv4"
	"eucad/roles/config"
	"eucad/scripts/tier"
	"eucad/store/cloud"
)

const debian = "resolve:ssm:/aws/service/debian/release/12/latest/amd64"

func options() Options {
	o := Options{Config: config.Default(), NodeCPUs: 4, NodeMemoryGiB: 16}
	o.Dir, o.Region, o.Listen, o.BackupEvery = "", "", "127.0.0.1:0", 0
	o.Sim = config.Sim{Zones: 3, Nodes: 2, Speed: 1}
	return o
}

type client struct {
	*testing.T
	Info
	keys cloud.Credentials
}

// with runs test against a simulator, and stops that even if the test fails.
func with(t *testing.T, o Options, test func(client)) {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	ready, done := make(chan Info), make(chan error, 1)
	go func() {
		defer close(ready)
		done <- Run(ctx, o, func(ctx context.Context, s *Server) error {
			ready <- s.Info()
			<-ctx.Done()
			return nil
		})
	}()
	defer func() {
		stop()
		if err := <-done; err != nil {
			t.Error(err)
		}
	}()
	if info, ok := <-ready; ok {
		test(client{t, info, cloud.Credentials{KeyID: Key, Secret: Key}})
	}
}

// do returns the status and the body of the response.
func do(r *http.Request) string { return doWith(http.DefaultClient, r) }

func doWith(c *http.Client, r *http.Request) string {
	res, err := c.Do(r)
	if err != nil {
		return err.Error()
	}
	defer res.Body.Close()
	body, _ := io.ReadAll(res.Body)
	return fmt.Sprintf("%d %s", res.StatusCode, body)
}

func (c client) request(method, path, body string) *http.Request {
	r, err := http.NewRequest(method, c.Endpoint+path, strings.NewReader(body))
	if err != nil {
		panic(err)
	}
	return r
}

func (c client) signed(service, method, path, body string) string {
	r := c.request(method, path, body)
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	sigv4.Sign(r, c.keys, c.Region, service, fmt.Sprintf("%x", sha256.Sum256([]byte(body))))
	return do(r)
}

func (c client) ec2(form string) string {
	return c.signed("ec2", "POST", "", "Version=2016-11-15&Action="+form)
}

func (c client) control(path string) string {
	r := c.request("POST", "_eucad/"+path, "")
	r.SetBasicAuth(Key, Key)
	return do(r)
}

// match returns the last group of a pattern that the response must match.
func (c client) match(response, pattern string) string {
	c.Helper()
	m := regexp.MustCompile("(?s)" + pattern).FindStringSubmatch(response)
	if m == nil {
		c.Fatalf("the response does not match %s:\n%s", pattern, response)
	}
	return m[len(m)-1]
}

func (c client) await(form, pattern string) {
	c.Helper()
	tier.Wait(c.T, 2*time.Minute, pattern, func() error {
		if out := c.ec2(form); !regexp.MustCompile("(?s)" + pattern).MatchString(out) {
			return fmt.Errorf("got %s", out)
		}
		return nil
	})
}

func (c client) run(image, more string) string {
	return c.ec2("RunInstances&MinCount=1&MaxCount=1&ImageId=" + image + more)
}

// launch returns a running instance.
func (c client) launch(image, more string) string {
	c.Helper()
	id := c.match(c.run(image, more), `<instanceId>(.*?)<`)
	c.await("DescribeInstances&InstanceId.1="+id, `<name>running<`)
	return id
}
