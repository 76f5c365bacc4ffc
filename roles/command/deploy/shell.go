package deploy

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"io"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"time"

	"al.essio.dev/pkg/shellescape"

	"eucad/store/base/distro"
)

//go:embed host.sh
var script string

// A shell runs the functions of host.sh on a host.
type shell struct {
	ssh  string // a command for sh
	host string // as ssh knows it
}

// local is this host's.
var local shell

// sshOptions come after the operator's own, which thus count. Nothing is asked, for many run at once, and
// so a host whose key is not known is refused.
const sshOptions = "-T -o BatchMode=yes -o ConnectTimeout=20 -o ServerAliveInterval=10 -o ServerAliveCountMax=6"

// asRoot runs its arguments as the superuser.
const asRoot = `[ "$(id -u)" = 0 ] || set -- sudo -n "$@"; exec "$@"`

// caller stands in arguments for the address that the host sees the login come from.
const caller = "\x00"

// runTime bounds a function, such as one that installs libvirt from a slow mirror.
const runTime = 30 * time.Minute

// run returns what a function prints. Its error is a *problem.
func (s shell) run(ctx context.Context, in io.Reader, args ...string) (string, error) {
	var out lastBytes
	if err := s.stream(ctx, in, &out, args...); err != nil {
		return "", err
	}
	return strings.TrimSpace(string(out)), nil
}

// stream is run for binary or large output.
func (s shell) stream(ctx context.Context, in io.Reader, out io.Writer, args ...string) error {
	ctx, cancel := context.WithTimeout(ctx, runTime)
	defer cancel()
	command := append([]string{"bash", "-c", distro.Script() + script, "eucad"}, args...)
	if s != local {
		line := shellescape.QuoteCommand(append([]string{"sh", "-c", asRoot, "eucad"}, command...))
		line = strings.ReplaceAll(line, caller, `'"${SSH_CONNECTION%% *}"'`)
		command = []string{"sh", "-c", "exec " + s.ssh + " " + sshOptions + ` -- "$@"`, "ssh", s.host, line}
	}
	c := exec.CommandContext(ctx, command[0], command[1:]...)
	var said lastBytes
	c.Stdin, c.Stdout, c.Stderr, c.WaitDelay = in, out, &said, time.Second
	if s == local { // as on other hosts, it goes on to its end without us
		c.SysProcAttr, c.Cancel, c.WaitDelay = &syscall.SysProcAttr{Setpgid: true}, nil, 0
	}
	if err := c.Run(); err != nil && !errors.Is(err, exec.ErrWaitDelay) { // a ControlMaster may keep the pipes
		return s.explain(cmp.Or(strings.TrimSpace(string(said)), err.Error()), c.ProcessState.ExitCode())
	}
	return nil
}

// lastBytes keeps the end of what a host says.
type lastBytes []byte

func (b *lastBytes) Write(p []byte) (int, error) {
	const most = 1 << 20
	*b = append((*b)[max(len(*b)-most, 0):], p...)
	return len(p), nil
}

// mends are those of what ssh, sudo and the package managers say; HOST stands for the host.
var mends = []struct {
	says *regexp.Regexp
	fix  string
}{
	{regexp.MustCompile(`IDENTIFICATION HAS CHANGED`),
		"its SSH host key has changed; if you expected that, remove the old key with ssh-keygen -R"},
	{regexp.MustCompile(`Host key verification failed`), "log in once, and check its fingerprint: ssh HOST"},
	{regexp.MustCompile(`Permission denied \(`),
		"ssh-copy-id HOST; for your agent under sudo: sudo --preserve-env=SSH_AUTH_SOCK eucad …"},
	{regexp.MustCompile(`Could not resolve hostname`), "use its IP address, or add it to ~/.ssh/config"},
	{regexp.MustCompile(`connect to host`), "check that the host is up and runs sshd"},
	{regexp.MustCompile(`sudo: (a password|not found|.* not allowed)|sudoers`),
		"log in as root, or let this user sudo without a password"},
	{regexp.MustCompile(`bash: (command )?not found`), supported()},
	{regexp.MustCompile(`No space left|enough free space`), "free disk space on that host"},
	{regexp.MustCompile(`Failed to (fetch|download)|Unable to (fetch|locate|correct)|no installation candidate|` +
		`nothing provides`),
		"give it a mirror of its distribution that it can reach"},
	{regexp.MustCompile(`written by a newer eucad`),
		"stop eucad, install the older package of /var/cache/eucad, and eucad restore the backup from before the upgrade"},
	{regexp.MustCompile(`Held packages|Unable to find a match`),
		"run apt-mark unhold eucad there, or remove eucad from dnf's excludes and version locks"},
}

// explain makes a problem of what a function said that ended with this status.
func (s shell) explain(said string, status int) *problem {
	const sshFailed = 255
	p := &problem{What: strings.TrimPrefix(said[strings.LastIndexByte(said, '\n')+1:], "eucad: ")}
	for _, m := range mends {
		if m.says.MatchString(said) {
			p.Fix = strings.ReplaceAll(m.fix, "HOST", s.host)
			return p
		}
	}
	if status == sshFailed || status < 0 {
		p.What, p.Fix = "the connection was lost: "+p.What, "run the command again"
	}
	return p
}
