package command

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"eucad/api/sigv4/sigv4test"
)

func TestExplainBalancer(t *testing.T) {
	c := newCloud(t)
	e := c.launch(c.image())
	for _, form := range []string{
		"CreateLoadBalancer&Listeners.member.1.Protocol=TCP&Listeners.member.1.LoadBalancerPort=80&" +
			"Listeners.member.1.InstancePort=80&AvailabilityZones.member.1=" + e.Zone,
		"RegisterInstancesWithLoadBalancer&Instances.member.1.InstanceId=" + e.Instance,
	} {
		form = "Version=2012-06-01&LoadBalancerName=vol-web&Action=" + form
		r, err := http.NewRequest("POST", c.cred.Endpoint, strings.NewReader(form))
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		sigv4test.SignFor("elasticloadbalancing", r, fmt.Sprintf("%x", sha256.Sum256([]byte(form))), c.cred.AccessKeyID,
			c.cred.SecretAccessKey)
		res, err := http.DefaultClient.Do(r)
		if err != nil || res.StatusCode != http.StatusOK {
			t.Fatalf("%s: %v, %v", form, res, err)
		}
		res.Body.Close()
	}
	c.until(func() bool { return !strings.Contains(c.eucad("explain", "vol-web"), "is initial") })
	for name, want := range map[string]string{
		"vol-web":  "It cannot serve:\n  No instance is healthy.",
		e.Instance: "the target's security group sg-",
	} {
		text := c.eucad("explain", name)
		if !strings.Contains(text, want) || strings.Contains(text, "serving") {
			t.Errorf("explain %s lacks %q, or says serving:\n%s", name, want, text)
		}
	}
	if _, err := c.try("explain", "other"); err == nil || !strings.Contains(err.Error(), "no load balancer") {
		t.Errorf("unknown name: %v", err)
	}
}
