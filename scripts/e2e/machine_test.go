package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"eucad/scripts/tier"
)

// A machine is where commands run: a host of a test's own, or one of a lab.
type machine struct {
	t       testing.TB
	eucad   string // the binary
	command func(ctx context.Context, name string, args ...string) *exec.Cmd
	said    func() string // what its eucad has logged
	env     []string
	cli     *cli
	api     string // the URL of its cloud, if that is not url
}

// credentials has AWS's tools on the machine use the cloud's first account.
func (m *machine) credentials(args ...string) {
	m.t.Helper()
	for line := range strings.Lines(m.ok(m.eucad, append([]string{"credentials", "--env"}, args...)...)) {
		if kv, ok := strings.CutPrefix(strings.TrimSpace(line), "export "); ok {
			m.env = append(m.env, kv)
		}
	}
}

// try runs a command on the machine.
func (m *machine) try(name string, args ...string) (string, error) {
	return m.within(patience, name, args...)
}

// within is try for a command that may take longer than others.
func (m *machine) within(limit time.Duration, name string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	c := m.command(ctx, name, args...)
	c.Env = m.environment()
	out, err := c.CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

func (m *machine) environment() []string {
	return slices.Concat(os.Environ(), m.env,
		[]string{"AWS_PAGER=", "AWS_MAX_ATTEMPTS=1", "AWS_EC2_METADATA_DISABLED=true"})
}

// ok runs a command that must succeed.
func (m *machine) ok(name string, args ...string) string {
	m.t.Helper()
	out, err := m.try(name, args...)
	if err != nil {
		m.t.Fatalf("%s %s: %v\n%s", name, strings.Join(args, " "), err, out)
	}
	return out
}

// ec2 runs AWS's command line, which must succeed.
func (m *machine) ec2(args ...string) string {
	m.t.Helper()
	out, err := m.aws(append([]string{"--output", "text", "ec2"}, args...)...)
	if err != nil {
		m.t.Fatalf("aws ec2 %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return out
}

// ec2Fails runs AWS's command line, which must fail with the code.
func (m *machine) ec2Fails(code string, args ...string) {
	m.t.Helper()
	out, err := m.aws(append([]string{"ec2"}, args...)...)
	if err == nil || !strings.Contains(out, "("+code+")") {
		m.t.Errorf("aws ec2 %s: %v %q; want %s", strings.Join(args, " "), err, out, code)
	}
}

// says waits until AWS's command line answers so; "aws ec2 wait" looks only every 15 s.
func (m *machine) says(want string, args ...string) {
	m.t.Helper()
	m.eventually(strings.Join(args, " ")+" says "+want, func() error {
		if got := m.ec2(args...); got != want {
			return errors.New(got)
		}
		return nil
	})
}

// tells waits until a command of eucad's has the words in what it prints.
func (m *machine) tells(words string, args ...string) {
	m.t.Helper()
	m.eventually("eucad "+args[0]+" says "+words, func() error {
		if got, _ := m.try(m.eucad, args...); !strings.Contains(got, words) {
			return errors.New(got)
		}
		return nil
	})
}

// terminate ends instances, and waits for their end.
func (m *machine) terminate(ids ...string) {
	m.t.Helper()
	m.ec2(append([]string{"terminate-instances", "--instance-ids"}, ids...)...)
	m.await("terminated", ids...)
}

// eventually waits until f succeeds. It backs off, because each try takes CPU time from what is awaited.
func (m *machine) eventually(what string, f func() error) {
	m.t.Helper()
	tier.Wait(m.t, patience, what, f)
}

// importDirectBoot imports the tiny guest with its kernel and ramdisk, and returns the image's ID. It boots a quarter
// faster than through its boot loader.
func (m *machine) importDirectBoot(flags ...string) string {
	m.t.Helper()
	tiny := needs(m.t).tiny
	add := func(args ...string) string {
		return m.ok(m.eucad, slices.Concat([]string{"image", "import"}, flags, args)...)
	}
	kernel := add("--name", "kernel", "--kind", "kernel", filepath.Join(filepath.Dir(tiny), "vmlinuz"))
	ramdisk := add("--name", "ramdisk", "--kind", "ramdisk", filepath.Join(filepath.Dir(tiny), "initrd"))
	return add("--name", "tiny", "--kernel", kernel, "--ramdisk", ramdisk, tiny)
}

// access makes a key pair, whose file it returns, and a security group that
// lets SSH in.
func (m *machine) access(dir string) (key, group string) {
	m.t.Helper()
	key = filepath.Join(dir, "key.pem")
	if err := os.WriteFile(key, []byte(m.ec2("create-key-pair", "--key-name", "mine", "--key-type", "ed25519",
		"--query", "KeyMaterial")+"\n"), 0o600); err != nil {
		m.t.Fatal(err)
	}
	group = m.ec2("create-security-group", "--group-name", "ssh", "--description", "SSH from anywhere",
		"--query", "GroupId")
	m.ec2("authorize-security-group-ingress", "--group-id", group, "--protocol", "tcp", "--port", "22", "--cidr",
		"0.0.0.0/0")
	return key, group
}

// letPing has members of the group ping each other.
func (m *machine) letPing(group string) {
	m.t.Helper()
	m.ec2("authorize-security-group-ingress", "--group-id", group, "--ip-permissions",
		"IpProtocol=icmp,FromPort=-1,ToPort=-1,UserIdGroupPairs=[{GroupId="+group+"}]")
}

// A guest is an instance that one can log in to.
type guest struct {
	from    *machine // from which one logs in
	cloud   *machine // that has its API
	id, key string
	public  string
	private string
}

// guest reads the addresses of instance id.
func (m *machine) guest(id, key string) guest {
	m.t.Helper()
	f := strings.Fields(m.ec2("describe-instances", "--instance-ids", id, "--query",
		"Reservations[0].Instances[0].[PublicIpAddress,PrivateIpAddress]"))
	return guest{m, m, id, key, f[0], f[1]}
}

// ssh gives up soon if nothing listens. ConnectTimeout also covers the greeting, which a guest on a busy machine
// sends late. The command has not run then, so a second attempt waits longer.
func (g guest) ssh(addr, command string, more ...string) (out string, err error) {
	for _, seconds := range []string{"5", "120"} {
		args := []string{"-i", g.key, "-o", "StrictHostKeyChecking=no", "-o", "UserKnownHostsFile=/dev/null", "-o",
			"LogLevel=ERROR", "-o", "ConnectTimeout=" + seconds}
		// Only a keepalive ends the session of a guest that was reset. It follows more, because the first value wins.
		args = append(append(args, more...), "-o", "ServerAliveInterval=45")
		out, err = g.from.try("ssh", append(args, "root@"+addr, command)...)
		if err == nil || !strings.Contains(out, "timed out during banner exchange") {
			break
		}
	}
	return out, err
}

// up waits until the guest answers SSH at its public address.
func (g guest) up() {
	g.from.t.Helper()
	g.from.eventually("SSH of "+g.id+" at "+g.public, func() error {
		out, err := g.ssh(g.public, "true")
		if err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		return nil
	})
}

// sh runs a command in the guest, which must succeed.
func (g guest) sh(command string) string {
	g.from.t.Helper()
	out, err := g.ssh(g.public, command)
	if err != nil {
		g.from.t.Fatalf("%s: %s: %v\n%s\n%s", g.id, command, err, out, g.from.said())
	}
	return out
}
