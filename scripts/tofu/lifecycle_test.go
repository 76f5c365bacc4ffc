package tofu

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"eucad/scripts/tier"
)

const (
	broad  = "broad"     // the configuration of the default run
	queues = "messaging" // the provider waits minutes for queues

	databases = "testdata/configurations/rds_" // the prefix of those of TestDatabases
)

// TestLifecycle takes each configuration in testdata through apply, an update, import and destroy.
// testdata/common.tf is added to each, and describes what a configuration must contain.
func TestLifecycle(t *testing.T) {
	t.Parallel()
	files, _ := filepath.Glob("testdata/configurations/*.tf")
	if len(files) == 0 {
		t.Fatal("no configurations")
	}
	files = slices.DeleteFunc(files, func(f string) bool { return strings.HasPrefix(f, databases) })
	// The longest starts first, or the run would end with it alone. Subtests that call Parallel start in any order.
	const longest = "testdata/configurations/" + queues + ".tf"
	files = slices.Insert(slices.DeleteFunc(files, func(f string) bool { return f == longest }), 0, longest)
	var running sync.WaitGroup
	defer running.Wait()
	for _, file := range files {
		name, release := strings.TrimSuffix(filepath.Base(file), ".tf"), takeSlot()
		running.Go(func() {
			defer release()
			t.Run(name, func(t *testing.T) {
				if name != broad {
					tier.Require(t, tier.Clients)
				}
				c := startCloud(t, "us-east-1")
				c.prepare(file)
				c.runLifecycle(tier.Full() && name != queues || tier.Exhaustive())
			})
		})
	}
}

// TestDatabases is TestLifecycle for RDS. The provider sleeps for a minute after each change of an instance.
func TestDatabases(t *testing.T) {
	tier.Require(t, tier.Databases)
	t.Parallel()
	for _, name := range []string{"instances", "clusters"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := startCloud(t, "us-east-1")
			c.prepare(databases + name + ".tf")
			c.runLifecycle(tier.Exhaustive())
		})
	}
}

func (c *cloud) runLifecycle(replaceAll bool) {
	c.apply("")
	c.wantEmptyPlan("after the first apply")

	c.write("step.auto.tfvars", []byte("step = 2\n"))
	if out := c.apply(""); !strings.Contains(out, "must be replaced") {
		c.t.Error("the update replaced no resource")
	}
	c.wantEmptyPlan("after the update")
	c.wantImportChangesNothing()

	if replaceAll {
		c.replaceEverything()
		c.wantEmptyPlan("after replacing every resource")
	}

	c.run("cp terraform.tfstate old.tfstate; tofu destroy -auto-approve -parallelism=50")
	c.wantResourcesGone("old.tfstate")
	c.run("eucad check")
}

// prepare publishes an image as Canonical does, creates a second account, and starts the provider.
func (c *cloud) prepare(configuration string) {
	c.t.Helper()
	for _, name := range []string{"testdata/common.tf", configuration} {
		text, err := os.ReadFile(name)
		c.must(err)
		c.write(filepath.Base(name), text)
	}
	c.write("disk.raw", bootableDisk())
	c.run("echo >index.py; python3 -m zipfile -c function.zip index.py")
	c.run(`openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=example.com \
		-keyout key.pem -out certificate.pem`)
	c.run(`eucad image import --name ubuntu/images/hvm-ssd/ubuntu-jammy-22.04-amd64-server-20260101 \
		--owner 099720109477 --owner-alias amazon --image-id ami-0123456789abcdef0 \
		--parameter /aws/service/canonical/ubuntu/server/22.04/stable/current/amd64/hvm/ebs-gp2/ami-id disk.raw
		eucad account create other`)
	c.write("terraform.tfvars", fmt.Appendf(nil, "other_account = %q\n", c.credentials("other").Account))
	c.run("echo 127.0.0.1 " + c.credentials("admin").Account + ".localhost >>/etc/hosts")
	c.startProvider()
}

// apply applies the configuration, and verifies its output "checks".
func (c *cloud) apply(options string) string {
	c.t.Helper()
	out := c.run("tofu apply -auto-approve -parallelism=50 " + options)
	var state struct {
		Outputs struct {
			Checks struct{ Value map[string]bool }
		}
	}
	c.readJSON("terraform.tfstate", &state)
	if len(state.Outputs.Checks.Value) == 0 {
		c.t.Error(`the configuration has no output "checks"`)
	}
	for name, ok := range state.Outputs.Checks.Value {
		if !ok {
			c.t.Errorf("the check %q is false", name)
		}
	}
	return out
}

func (c *cloud) wantEmptyPlan(when string) {
	c.t.Helper()
	// A changed output counts too: the refreshed checks must still hold.
	if out, err := c.try("tofu plan -detailed-exitcode -concise -parallelism=50"); err != nil {
		c.t.Errorf("the plan is not empty %s: %v%s", when, err, out)
	}
}

// A resource is a block of the configuration, as a state file records it.
type resource struct {
	Mode, Type, Name string
	Instances        []struct{ Attributes map[string]any } // one, because no configuration uses count or for_each
}

func (r resource) address() string { return r.Type + "." + r.Name }

// resources returns the managed resources of the current state.
func (c *cloud) resources() []resource {
	c.t.Helper()
	var state struct{ Resources []resource }
	c.readJSON("terraform.tfstate", &state)
	return slices.DeleteFunc(state.Resources, func(r resource) bool { return r.Mode != "managed" })
}

func (c *cloud) replaceEverything() {
	c.t.Helper()
	var options []string
	for _, r := range c.resources() {
		options = append(options, "-replace="+r.address())
	}
	c.apply(strings.Join(options, " "))
}

var placeholder = regexp.MustCompile(`\{\w+\}`)

// wantImportChangesNothing removes every importable resource from a copy of the state, and plans to import it again.
// That finds attributes that eucad accepts but does not report.
func (c *cloud) wantImportChangesNothing() {
	c.t.Helper()
	var blocks []byte
	imported := map[string]bool{}
	for _, r := range c.resources() {
		id := resourceTypes[r.Type].importID
		if id == notImportable {
			continue
		}
		if id == "" {
			id = "{id}"
		}
		id = placeholder.ReplaceAllStringFunc(id, func(name string) string {
			return fmt.Sprint(r.Instances[0].Attributes[strings.Trim(name, "{}")])
		})
		if strings.HasPrefix(r.Type, "aws_sqs_") { // the provider reads the region from the host, but never calls it
			id = "https://sqs.us-east-1.invalid/" + strings.SplitN(id, "/", 4)[3]
		}
		blocks = fmt.Appendf(blocks, "import {\n  to = %s\n  id = %q\n}\n", r.address(), id)
		imported[r.address()] = true
	}
	var state map[string]any
	c.readJSON("terraform.tfstate", &state)
	state["resources"] = slices.DeleteFunc(state["resources"].([]any), func(v any) bool {
		r := v.(map[string]any)
		return r["mode"] == "managed" && imported[fmt.Sprint(r["type"], ".", r["name"])]
	})
	data, err := json.Marshal(state)
	c.must(err)
	c.write("import.tfstate", data)
	c.write("import.tf", blocks)
	defer os.Remove(filepath.Join(c.work, "import.tf"))

	for _, r := range c.plan("import.tfstate") {
		if imported[r.Address] && r.Change.Importing == nil {
			c.t.Errorf("%s is not imported", r.Address)
		}
		if slices.Contains(r.Change.Actions, "create") {
			c.t.Errorf("after import, %s is replaced because of %v", r.Address, r.Change.ReplacePaths)
			continue
		}
		for _, name := range slices.Sorted(maps.Keys(r.Change.After)) {
			before, after := r.Change.Before[name], r.Change.After[name]
			if !reflect.DeepEqual(before, after) && !slices.Contains(resourceTypes[r.Type].localArguments, name) {
				c.t.Errorf("after import, %s.%s changes from %v to %v", r.Address, name, before, after)
			}
		}
	}
}

// wantResourcesGone plans with a state from before the destroy. The provider must find that the resources are gone.
func (c *cloud) wantResourcesGone(state string) {
	c.t.Helper()
	for _, r := range c.plan(state) {
		if r.Change.Before != nil && !resourceTypes[r.Type].permanent {
			c.t.Errorf("%s still exists after destroy", r.Address)
		}
	}
}

// A plannedResource is an element of resource_changes in OpenTofu's JSON plan.
type plannedResource struct {
	Address, Mode, Type string
	Change              struct {
		Actions       []string
		Before, After map[string]any
		Importing     any
		ReplacePaths  [][]any `json:"replace_paths"`
	}
}

// plan returns what OpenTofu would do to each managed resource if it had the given state file.
func (c *cloud) plan(state string) []plannedResource {
	c.t.Helper()
	out, err := c.try("tofu plan -parallelism=50 -out=plan -state=" + state + " >/dev/null; tofu show -json plan")
	if err != nil {
		c.t.Error(err)
		return nil
	}
	var plan struct {
		Changes []plannedResource `json:"resource_changes"`
	}
	c.must(json.Unmarshal([]byte(out), &plan))
	if len(plan.Changes) == 0 {
		c.t.Errorf("the plan with %s has no resources", state)
	}
	return slices.DeleteFunc(plan.Changes, func(r plannedResource) bool { return r.Mode != "managed" })
}
