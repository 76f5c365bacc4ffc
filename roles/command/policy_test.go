package command

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestPolicyDecisionsAreExplained follows one policy file through the API, eucad explain and eucad doctor.
func TestPolicyDecisionsAreExplained(t *testing.T) {
	file := filepath.Join(t.TempDir(), "site.star")
	write := func(source string) {
		if err := os.WriteFile(file, []byte(source), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(`
def admit(need, account):
    if need.type == "t2.nano" and account.guaranteed_cpus >= 2:
        return "%s has enough" % account.name
def price(zone, type, usage):
    return 0.45
def preempt(need, nodes):
    spot = [g.id for g in nodes[0].guests if g.market == "spot"]
    return nodes[0].name, sorted(spot)
`)
	c := newCloud(t, "--sim-nodes", "1", "--sim-zones", "1", "--cpu-overcommit", "0.01", "--policy", file) // 40 vCPUs
	run := "Action=RunInstances&ImageId=" + c.image() + "&"
	launch := func(form string) (ids []string) {
		t.Helper()
		code, body := c.ec2(run + form)
		if code != http.StatusOK {
			t.Fatalf("%s: %s", form, body)
		}
		for _, m := range instanceID.FindAllStringSubmatch(body, -1) {
			ids = append(ids, m[1])
		}
		return ids
	}
	expect := func(got string, want ...string) {
		t.Helper()
		for _, w := range want {
			if !strings.Contains(got, w) {
				t.Errorf("%q is missing from:\n%s", w, got)
			}
		}
	}

	small := launch("InstanceType=t2.nano&MinCount=1&MaxCount=5")
	if len(small) != 2 {
		t.Fatalf("%d instances were admitted, want 2", len(small))
	}
	expect(c.eucad("explain", small[0]), "Admission: accepted (policy site.star)", "(policy spread)")
	_, body := c.ec2(run + "InstanceType=t2.nano&MinCount=1&MaxCount=1")
	expect(body, "OperationNotPermitted", "admin has enough")
	explainRequest := func(body string) (out string) {
		id := regexp.MustCompile(`(?i)<RequestID>(.*?)<`).FindStringSubmatch(body)[1]
		c.until(func() bool { // the audit record follows the response
			out, _ = c.try("explain", id)
			return out != ""
		})
		return out
	}
	expect(explainRequest(body), "RunInstances by account", "failed with OperationNotPermitted", "admin has enough",
		"the policy site.star refused it", "InstanceType=t2.nano")
	_, body = c.ec2(run + "InstanceType=m5.24xlarge&MinCount=1&MaxCount=1")
	expect(explainRequest(body), "InsufficientInstanceCapacity", "CPUs missing")
	_, body = c.ec2("Action=DescribeInstances&MaxResults=secret")
	expect(body, "secret")
	if out := explainRequest(body); strings.Contains(out, "secret") {
		t.Errorf("the audit trail must not keep other messages:\n%s", out)
	}
	_, err := c.try("explain", "00000000-0000-4000-8000-000000000000")
	expect(fmt.Sprint(err), "has no request")

	const large = "InstanceType=m5.2xlarge&MinCount=1&"
	spot := launch(large + "MaxCount=100&InstanceMarketOptions.MarketType=spot")
	expect(c.eucad("explain", spot[0]), "Spot price: 45% of the on-demand price (policy site.star)")
	id := launch(large + "MaxCount=1")[0]
	victim := slices.Min(spot)
	expect(c.eucad("explain", id), "had free capacity: "+victim, "is what site.star picked for preemption")
	expect(c.eucad("explain", victim), "interrupted", id+" needs its capacity")

	write("def admit(need, account):\n    return )")
	doctor, _ := c.try("doctor") // which finds other problems where tests run
	expect(doctor, "the policy site.star", "site.star:2")
	_, body = c.ec2(run + "InstanceType=t2.nano&MinCount=1&MaxCount=1")
	expect(body, "OperationNotPermitted", "admin has enough") // from the last good version

	write("def admit(need, account):\n    return {}[account.name]")
	status, body := c.ec2(run + "InstanceType=t2.nano&MinCount=1&MaxCount=1")
	expect(fmt.Sprint(status, body), "503", "Unavailable")
	expect(explainRequest(body), "site.star: line 2")

	write("def admit(need, account):\n    return None")
	if doctor, _ = c.try("doctor"); strings.Contains(doctor, "the policy site.star") {
		t.Errorf("after the correction:\n%s", doctor)
	}
}

func TestPolicySeesTagsAndKeepsState(t *testing.T) {
	dir := t.TempDir()
	writeImageFile(t, dir, "site.star", `
def place(need, nodes):
    state["hints"] = sum([g.lifetime_hint for n in nodes for g in n.guests])
    return random.choice(nodes).name
def admit(need, account):
    state["calls"] = state.get("calls", 0) + 1
    if "refuse" in need.tags:
        return "%s: call %d, hints %d" % (need.tags["refuse"], state["calls"], state["hints"])
`)
	c := newCloud(t, "--policy", filepath.Join(dir, "site.star"))
	run := "Action=RunInstances&MinCount=1&MaxCount=1&InstanceType=t3.nano&ImageId=" + c.image() +
		"&TagSpecification.1.ResourceType=instance&TagSpecification.1.Tag.1.Value=2h&TagSpecification.1.Tag.1.Key="
	id := c.first(instanceID, c.ok(run+"eucad:lifetime"))
	if _, body := c.ec2(run + "refuse"); !strings.Contains(body, "2h: call 2, hints 7200") {
		t.Errorf("a launch: %s", body)
	}
	c.awaitState(id, "running")
	c.ok("Action=StopInstances&InstanceId.1=" + id)
	c.awaitState(id, "stopped")
	c.ok("Action=CreateTags&Tag.1.Key=refuse&Tag.1.Value=stored&ResourceId.1=" + id)
	if _, body := c.ec2("Action=StartInstances&InstanceId.1=" + id); !strings.Contains(body, "stored: call 3") {
		t.Errorf("a start: %s", body)
	}
}
