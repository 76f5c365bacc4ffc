package agent

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"eucad/api/lambda/worker"
	"eucad/hyper/control"
)

const rootsDir = "/run/roots"

// functions is the service of Lambda's guests.
type functions struct {
	*worker.Worker
	sandbox *sandbox
	runtime string // the name of the runtime's pack, if there is one
}

// bootFunctions brings the guest to the point at which it can become a template.
func bootFunctions(runtime string) (service, error) {
	f := &functions{sandbox: newSandbox(), runtime: runtime}
	config := worker.Config{Root: "/", Spool: scratchDir, Sandbox: f.sandbox, Interpreter: f.interpreter,
		Env: trustVariables}
	f.Worker = worker.New(config)
	err := errors.Join(
		write(cgroupDir+"/cgroup.subtree_control", "+memory +pids"),
		mount("loaders", "/var/runtime", "tmpfs", restricted, "mode=755"),
		worker.WriteLoaders("/"),
		os.Symlink(languageDir+"/node_modules", "/var/runtime/node_modules"),
		os.Mkdir(rootsDir, 0o700),
		mount("roots", rootsDir, "tmpfs", restricted, "mode=700"),
		mount("", rootsDir, "", unix.MS_UNBINDABLE, ""), // so that no sandbox contains the others
		trust(""), // Debian 13's boto3 cannot be imported without CAs
	)
	if err != nil {
		return nil, err
	}
	return f, f.warm(config)
}

// warm runs what should be in the template's page cache.
func (f *functions) warm(config worker.Config) error {
	if err := f.sandbox.run(nil, mkfs, "-V"); err != nil || f.runtime == "" {
		return err
	}
	interpreter, err := f.interpreter(f.runtime)
	if err != nil {
		return err
	}
	env := config.Environment(f.runtime)
	if f.hasPython() {
		return f.sandbox.startZygote(interpreter, env)
	}
	return f.sandbox.run(env, interpreter, "-e", `require("node:net"), require("node:https"), new Date().toISOString()`)
}

func (f *functions) start(control.Identity) error {
	var g errgroup.Group
	g.Go(func() error {
		_, err := joinNetwork()
		return err
	})
	g.Go(func() error {
		if err := f.sandbox.formatScratch(); err != nil || f.runtime == "" {
			return err
		}
		var info unix.Sysinfo_t
		return errors.Join(unix.Sysinfo(&info), f.Prestart(f.runtime, int(info.Totalram>>20)))
	})
	return g.Wait()
}

func (f *functions) hasPython() bool { return strings.HasPrefix(f.runtime, "python") }

func (f *functions) interpreter(runtime string) (string, error) {
	switch {
	case f.runtime == "":
		return "", errors.New("this guest has no pack for " + runtime)
	case runtime != f.runtime:
		return "", fmt.Errorf("the function needs %s, but this guest has %s", runtime, f.runtime)
	case f.hasPython():
		return languageDir + "/bin/" + runtime, nil
	}
	return languageDir + "/bin/node", nil
}
