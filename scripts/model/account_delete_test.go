package model

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"eucad/scripts/tier"
)

// onTerminal runs a command on a pseudoterminal, types a line, and returns what is shown and the error.
func (c *cloud) onTerminal(line string, args ...string) string {
	keyboard, err := os.OpenFile("/dev/ptmx", os.O_RDWR|syscall.O_NOCTTY, 0)
	c.must(err)
	defer keyboard.Close()
	n, err := unix.IoctlGetInt(int(keyboard.Fd()), unix.TIOCGPTN)
	c.must(errors.Join(err, unix.IoctlSetPointerInt(int(keyboard.Fd()), unix.TIOCSPTLCK, 0)))
	terminal, err := os.OpenFile(fmt.Sprint("/dev/pts/", n), os.O_RDWR|syscall.O_NOCTTY, 0)
	c.must(err)
	cmd := exec.Command(c.binary, append([]string{"--dir", c.front.dir}, args...)...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = terminal, terminal, terminal
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	c.must(errors.Join(cmd.Start(), terminal.Close()))
	fmt.Fprintln(keyboard, line)
	shown, _ := io.ReadAll(keyboard) // it ends with EIO
	return fmt.Sprint(string(shown), cmd.Wait())
}

func TestAccountDeleteAsksOnATerminal(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	a := c.startWithBucket()
	a.createKey()
	for _, answer := range []string{"", "yes"} {
		shown := c.onTerminal(answer, "account", "delete", "admin")
		c.wantParts(shown, "bucket: 1", "kms key: 1", "Warning:", "did not type admin", "exit status 1")
	}
	c.wantAccess(map[string]*account{"admin": a}, true)
	for name, options := range map[string]string{"typed": "", "yes": "--yes", "json": "--json"} {
		c.eucad("account", "create", name)
		answer := strings.TrimPrefix(name, "yes") // --yes needs none
		shown := c.onTerminal(answer, strings.Fields("account delete --now --no-wait "+options+" "+name)...)
		c.wantParts(shown, "permanently deletes it now", "deleting", "<nil>")
	}
	c.wantError("account delete admin", "add --yes")
	c.wantAccess(map[string]*account{"admin": a}, true)
}

func TestClosedAccountIsDeletedLater(t *testing.T) {
	tier.Require(t, tier.Long)
	t.Parallel()
	c := newCloud(t)
	c.startLeading()
	for _, name := range []string{"due", "reopened", "waiting"} {
		c.eucad("account", "create", name)
		c.wantParts(c.eucad("account", "close", "--yes", name), "eucad account resume "+name)
	}
	c.wantError("account close --yes --days 0 due", "from 1 to")
	_, err := c.account("due").tryEC2("DescribeVpcs")
	c.wantParts(fmt.Sprint(err), "Blocked")
	c.eucad("account", "resume", "reopened")
	c.editDatabase(c.path("front/eucad.db"),
		`UPDATE account SET body = json_replace(body, '$.DeleteAt', '2020-01-01T00:00:00Z') WHERE name <> 'waiting'`)
	backup, created := c.backUpStore(), regexp.MustCompile(` +\S+ \d+:\d+ +`)
	states := func() string { return created.ReplaceAllString(c.eucad("account", "list"), ":") }
	c.awaitUpkeep("the account is deleted", func() bool { return !strings.Contains(states(), "due") })
	c.wantParts(states(), "reopened:active", "waiting:closed, to be deleted on")

	c.wantParts(c.restoreAndStart("--rewind", backup), "closed accounts will not be deleted")
	c.wantParts(states(), "due:suspended", "waiting:closed")
}
