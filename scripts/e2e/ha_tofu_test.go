package e2e

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// tofuTools returns the installation of OpenTofu and the directory of the AWS provider, or skips the test.
func tofuTools(t testing.TB) (tools, providers string) {
	t.Helper()
	tools, err := filepath.Abs("../../build/opentofu")
	if err != nil {
		t.Fatal(err)
	}
	found, _ := filepath.Glob(tools + "/plugins/*/hashicorp")
	if len(found) == 0 {
		t.Skip("build/opentofu lacks OpenTofu and the AWS provider: scripts/test tools installs them with micromamba")
	}
	return tools, found[0]
}

// startApply starts tofu apply on testdata/ha.tf, and returns when it is halfway. The function that it returns
// waits for the apply, checks that each resource exists once, and terminates the instances.
func (h *haLab) startApply(name string) (await func()) {
	t := h.t.(*testing.T)
	t.Helper()
	tools, providers := tofuTools(t)
	dir, m := t.TempDir(), h.host("outside")
	m.env = slices.Concat(h.outside.env, []string{"TF_CLI_CONFIG_FILE=" + providerMirror(t, providers),
		"TF_CLI_ARGS=-no-color", "CHECKPOINT_DISABLE=1", "GOGC=400", "TF_VAR_name=" + name, "TF_VAR_image=" + h.idle,
		"TF_VAR_bucket=" + haBucket})
	m.ok("cp", "testdata/ha.tf", dir)
	tofu := []string{tools + "/bin/tofu", "-chdir=" + dir}
	h.step("tofu init")
	m.ok(tofu[0], tofu[1], "init")

	ctx, cancel := context.WithTimeout(t.Context(), 4*haLimit)
	apply, log := m.command(ctx, tofu[0], tofu[1], "apply", "-auto-approve"), &logBuffer{}
	apply.Env, apply.Stdout, apply.Stderr = slices.Concat(os.Environ(), m.env), log, log // with the SDK's own retries
	if err := apply.Start(); err != nil {
		t.Fatal(err)
	}
	var result error
	done := make(chan struct{})
	go func() {
		defer close(done)
		result = apply.Wait()
	}()
	t.Cleanup(func() {
		cancel()
		<-done
		if t.Failed() {
			t.Logf("tofu apply:\n%s", log)
		}
	})
	h.wait("OpenTofu launches its first instance", func() error {
		if text := log.String(); !strings.Contains(text, "aws_instance.first: Creating") && !strings.Contains(text, "Error") {
			return errors.New("it has not yet")
		}
		return nil
	})
	if text := log.String(); strings.Contains(text, "Error") || strings.Contains(text, "Apply complete") {
		t.Fatal("tofu apply has ended before the fault")
	}

	return func() {
		t.Helper()
		h.step("waiting for tofu apply")
		if <-done; result != nil {
			t.Fatalf("tofu apply: %v", result)
		}
		h.step("tofu plan")
		m.ok(tofu[0], tofu[1], "plan", "-detailed-exitcode")
		tagged := func(query string) []string {
			return strings.Fields(h.outside.ec2("describe-tags", "--filters", "Name=key,Values=apply",
				"Name=value,Values="+name, "--query", query))
		}
		want := []string{"instance", "instance", "security-group", "subnet", "subnet", "volume", "vpc"}
		if got := slices.Sorted(slices.Values(tagged("Tags[].ResourceType"))); !slices.Equal(got, want) {
			t.Errorf("the apply has created %q, want %q", got, want)
		}
		h.outside.terminate(tagged("Tags[?ResourceType=='instance'].ResourceId")...)
	}
}
