package model

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"eucad/scripts/tier"
)

func TestCDK(t *testing.T) {
	tier.Require(t, tier.Clients)
	runCDK(t, map[string]string{"life_cycle": "--cdk", "bootstrap": "", "new_project": "--cdk"})
}

func TestCDKDatabases(t *testing.T) {
	tier.Require(t, tier.Databases)
	runCDK(t, map[string]string{"databases": "--cdk"})
}

// runCDK runs functions of testdata/cdk.sh, each with its options of eucad sim. They run in a copy of
// docs/examples/cdk, in a network that has only loopback.
func runCDK(t *testing.T, functions map[string]string) {
	t.Parallel()
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(root + "/build/cdk/node_modules/.bin/cdk"); err != nil {
		tier.Missing(t, "build/cdk lacks the AWS CDK: scripts/test clients installs it")
	}
	if os.Geteuid() != 0 {
		t.Skip("needs root for a network namespace")
	}
	for name, options := range functions {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cmd := simShell(t, `set -e
				ip link set lo up
				cp "$root"/docs/examples/cdk/{app.js,cdk.json} .
				ln -s "$root/build/cdk/node_modules" .
				"$eucad" sim `+options+` -- bash "$root/scripts/model/testdata/cdk.sh" `+name)
			cmd.Env = append(cmd.Env, "root="+root, "PATH=/usr/bin:"+os.Getenv("PATH"))
			cmd.SysProcAttr.Unshareflags = syscall.CLONE_NEWNET
			out, err := cmd.CombinedOutput()
			if t.Logf("%s", out); err != nil {
				t.Fatal(err)
			}
		})
	}
}
