package tofu

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
)

// scratchVariable names a temporary directory. It is set only inside the namespaces.
const scratchVariable = "EUCAD_TOFU_SCRATCH"

var (
	toolsDir       string // the installation of OpenTofu
	providerBinary string
	skipReason     string // why the tests that run OpenTofu cannot run here
)

func TestMain(m *testing.M) {
	status, err := runTests(m)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		status = 1
	}
	os.Exit(status)
}

// runTests starts the test binary again inside new namespaces, and there runs the tests.
func runTests(m *testing.M) (status int, err error) {
	if toolsDir, err = filepath.Abs("../../build/opentofu"); err != nil {
		return 0, err
	}
	found, _ := filepath.Glob(toolsDir + "/plugins/*/hashicorp/aws/*/*/terraform-provider-aws*")
	if len(found) == 0 {
		skipReason = "build/opentofu lacks OpenTofu and the AWS provider: scripts/test tools installs them with micromamba"
		return m.Run(), nil
	}
	providerBinary = found[0]
	if scratch := os.Getenv(scratchVariable); scratch != "" {
		if err := setUpNamespaces(scratch); err != nil {
			return 0, fmt.Errorf("set up the namespaces: %w", err)
		}
		return m.Run(), nil
	}
	if err := isolated("true").Run(); err != nil {
		skipReason = "cannot create the namespaces that keep requests on this machine: " + err.Error()
		return m.Run(), nil
	}

	scratch, err := os.MkdirTemp("", "eucad-tofu")
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(scratch)
	if err := installEucad(filepath.Join(scratch, "eucad")); err != nil {
		return 0, err
	}
	cmd := isolated(os.Args[0], os.Args[1:]...)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.Env = append(os.Environ(), scratchVariable+"="+scratch)
	err = cmd.Run()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.Exited() {
		return exit.ExitCode(), nil
	}
	return 0, err
}

// installEucad puts the binary under test at path.
func installEucad(path string) error {
	if binary := os.Getenv("EUCAD_BINARY"); binary != "" {
		binary, err := filepath.Abs(binary)
		return errors.Join(err, os.Symlink(binary, path))
	}
	cmd := exec.Command("go", "build", "-o", path, "../..")
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("build eucad: %w\n%s", err, out)
	}
	return nil
}

// isolated returns a command that runs in new namespaces. When it exits, the kernel kills its descendants.
func isolated(name string, args ...string) *exec.Cmd {
	cmd := exec.Command(name, args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWPID,
		Unshareflags: syscall.CLONE_NEWNS, Pdeathsig: syscall.SIGKILL}
	if os.Geteuid() != 0 {
		cmd.SysProcAttr.Cloneflags |= syscall.CLONE_NEWUSER
		cmd.SysProcAttr.UidMappings = []syscall.SysProcIDMap{{HostID: os.Geteuid(), Size: 1}}
		cmd.SysProcAttr.GidMappings = []syscall.SysProcIDMap{{HostID: os.Getegid(), Size: 1}}
	}
	return cmd
}

// setUpNamespaces brings up the loopback interface, and mounts a hosts file that tests may extend.
func setUpNamespaces(scratch string) error {
	hosts := filepath.Join(scratch, "hosts")
	return errors.Join(
		exec.Command("ip", "link", "set", "lo", "up").Run(),
		syscall.Mount("proc", "/proc", "proc", 0, ""),
		os.WriteFile(hosts, []byte("127.0.0.1 localhost\n"), 0o644),
		syscall.Mount(hosts, "/etc/hosts", "", syscall.MS_BIND, ""),
	)
}
