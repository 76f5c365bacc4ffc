package agent

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"os"
	"syscall"

	"eucad/api/lambda/worker"
)

//go:embed zygote.py
var zygoteProgram string

// A zygote is a Python that has imported boto3, and forks the processes of functions.
type zygote struct {
	requests *json.Encoder
	answers  *json.Decoder
}

func (s *sandbox) startZygote(interpreter string, env []string) error {
	fds, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	_, err = s.spawn([]string{interpreter, "-c", zygoteProgram},
		&syscall.ProcAttr{Env: env, Files: []uintptr{0, 1, 2, uintptr(fds[1])}})
	syscall.Close(fds[1])
	if err != nil {
		return err
	}
	socket := os.NewFile(uintptr(fds[0]), "zygote")
	s.zygote = &zygote{json.NewEncoder(socket), json.NewDecoder(socket)}
	if _, err := s.zygote.answer(); err != nil {
		return fmt.Errorf("start Python, whose errors are on the console: %w", err)
	}
	return nil
}

// fork returns the ID of a new child of this process.
func (z *zygote) fork(c *cell, cmd worker.Command) (pid int, err error) {
	err = z.requests.Encode(map[string]any{"root": c.root, "cgroup": c.cgroup, "user": c.id, "group": group,
		"dir": cmd.Dir, "env": cmd.Env, "output": fmt.Sprint("/proc/1/fd/", cmd.Output.Fd())})
	if err != nil {
		return 0, err
	}
	return z.answer()
}

func (z *zygote) answer() (pid int, err error) {
	err = z.answers.Decode(&pid)
	return pid, err
}
