package ec2_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"testing"

	"eucad/scripts/tier"
)

// Simulated guests serve nothing, so each target's address becomes Prometheus's own.
const prometheusConfig = `
scrape_configs:
- job_name: web
  ec2_sd_configs:
  - endpoint: %s
    region: test-1
    port: 9100
    refresh_interval: 1s
    filters:
    - {name: "tag:role", values: [web]}
    - {name: instance-state-name, values: [running]}
  relabel_configs:
  - {action: labelmap, regex: "__meta_ec2_(.*)"}
  - {target_label: instance, source_labels: [__address__]}
  - {target_label: __address__, replacement: "%s"}
`

// TestPrometheus checks that Prometheus discovers a tagged instance with its labels, and then its replacement.
func TestPrometheus(t *testing.T) {
	tier.Require(t, tier.Clients)
	t.Parallel()
	need(t, exec.Command("prometheus", "--version"))
	c := newSite(t)
	const run = "Action=RunInstances&ImageId=ami-#1&MinCount=1&MaxCount=1&InstanceType=m7a.medium" +
		"&TagSpecification.1.ResourceType=instance&TagSpecification.1.Tag.1.Key=role&TagSpecification.1.Tag.1.Value="
	c.must(run + "web&Placement.AvailabilityZone=test-1b")
	c.must(run + "database")
	address := startPrometheus(t, c)

	labels := awaitTarget(t, address, c.random["i-#1"])
	if got := c.stableText(labels["instance"]); got != "IP#1:9100" {
		t.Errorf("the target's address is %q", got)
	}
	for name, want := range map[string]string{"ami": "ami-#1", "architecture": "x86_64", "availability_zone": "test-1b",
		"availability_zone_id": "test-1-az2", "instance_type": "m7a.medium", "owner_id": "ALICE", "private_ip": "IP#1",
		"public_ip": "PUB#1", "primary_subnet_id": "subnet-#1", "subnet_id": ",subnet-#1,", "vpc_id": "vpc-#1",
		"tag_role": "web"} {
		if got := c.stableText(labels[name]); got != want {
			t.Errorf("__meta_ec2_%s is %q, want %q", name, got, want)
		}
	}

	c.must("Action=TerminateInstances&InstanceId.1=i-#1")
	c.must(run + "web")
	awaitTarget(t, address, c.random["i-#3"])
}

// startPrometheus returns the address of a Prometheus that discovers Alice's instances.
func startPrometheus(t *testing.T, c *site) string {
	free, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	endpoint, env := c.listen()
	address := free.Addr().String()
	cmd := exec.Command("prometheus", "--config.file=config.yml", "--storage.tsdb.path=data", "--log.level=warn",
		"--web.listen-address="+address)
	cmd.Dir, cmd.Env, cmd.Stderr = t.TempDir(), env, t.Output()
	config := fmt.Appendf(nil, prometheusConfig, endpoint, address)
	if err := cmp.Or(os.WriteFile(cmd.Dir+"/config.yml", config, 0o600), free.Close()); err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cmd.Process.Kill()
		cmd.Wait()
	})
	return address
}

// awaitTarget returns the labels of an instance once it is the only target.
func awaitTarget(t *testing.T, address, instance string) (labels map[string]string) {
	t.Helper()
	tier.WaitUntil(t, instance+" as the only target", func() bool {
		r, err := http.Get("http://" + address + "/api/v1/targets")
		if err != nil {
			return false
		}
		defer r.Body.Close()
		var out struct {
			Data struct {
				ActiveTargets []struct{ Labels map[string]string }
			}
		}
		if json.NewDecoder(r.Body).Decode(&out) != nil || len(out.Data.ActiveTargets) != 1 {
			return false
		}
		labels = out.Data.ActiveTargets[0].Labels
		return labels["instance_id"] == instance
	})
	return labels
}
