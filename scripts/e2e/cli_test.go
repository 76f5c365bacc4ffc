package e2e

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// A cli is AWS's command line on a machine, which runs one call after the other:
// its start takes far longer than a call, and tests make hundreds.
type cli struct {
	env []string // of the machine when it was started
	run *exec.Cmd
	in  io.WriteCloser
	out io.ReadCloser
	buf *bufio.Reader // of out
}

// python is the one that the aws of Debian's package runs in.
const python = "/usr/bin/python3"

// aws runs AWS's command line against the machine's cloud.
func (m *machine) aws(args ...string) (string, error) {
	m.t.Helper()
	line, err := json.Marshal(append([]string{"--endpoint-url", cmp.Or(m.api, url)}, args...))
	if err != nil {
		m.t.Fatal(err)
	}
	line = append(line, '\n')
	if m.cli == nil || !slices.Equal(m.cli.env, m.env) {
		m.cli.end()
		m.startCLI()
	}
	if _, err := m.cli.in.Write(line); err != nil { // it has ended with its host
		m.cli.end()
		m.startCLI()
		if _, err := m.cli.in.Write(line); err != nil {
			m.t.Fatalf("aws: %v", err)
		}
	}
	c := m.cli
	limit := time.AfterFunc(patience, func() { c.out.Close() })
	answer, err := c.buf.ReadString('\n')
	limit.Stop()
	var code int
	var said string
	if err == nil {
		err = json.Unmarshal([]byte(answer), &[]any{&code, &said})
	}
	if err != nil {
		m.t.Fatalf("aws %s: %v %s", strings.Join(args, " "), err, answer)
	}
	if said = strings.TrimSpace(said); code != 0 {
		return said, fmt.Errorf("exit status %d", code)
	}
	return said, nil
}

func (m *machine) startCLI() {
	m.t.Helper()
	script, err := filepath.Abs("testdata/aws.py")
	if err != nil {
		m.t.Fatal(err)
	}
	c := &cli{env: slices.Clone(m.env), run: m.command(context.Background(), python, script)}
	c.run.Env = m.environment()
	if c.in, err = c.run.StdinPipe(); err != nil {
		m.t.Fatal(err)
	}
	if c.out, err = c.run.StdoutPipe(); err != nil {
		m.t.Fatal(err)
	}
	if err := c.run.Start(); err != nil {
		m.t.Fatal(err)
	}
	c.buf = bufio.NewReader(c.out)
	m.t.Cleanup(c.end)
	m.cli = c
}

// end ends the command line, once.
func (c *cli) end() {
	if c != nil && c.run.ProcessState == nil {
		c.in.Close()
		c.run.Wait()
	}
}

// await waits until instances are in a state; "aws ec2 wait" looks only every 15 s.
func (m *machine) await(state string, ids ...string) {
	m.t.Helper()
	m.eventually(strings.Join(ids, " ")+" "+state, func() error {
		got := m.ec2(append([]string{"describe-instances", "--query", "Reservations[].Instances[].State.Name",
			"--instance-ids"}, ids...)...)
		if strings.Join(slices.Compact(strings.Fields(got)), " ") != state {
			return errors.New(got)
		}
		return nil
	})
}
