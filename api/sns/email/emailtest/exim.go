package emailtest

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"eucad/scripts/tier"
)

// eximConfig delivers the mail for example.org to one Maildir, and refuses all other mail.
const eximConfig = `
primary_hostname = mail.example.org
spool_directory = %[1]s/spool
log_file_path = %[1]s/spool/%%slog
deliver_drop_privilege
keep_environment =
tls_advertise_hosts =
acl_smtp_rcpt = accept domains = example.org
acl_smtp_data = accept verify = header_syntax
begin routers
all:
  driver = accept
  transport = maildir
begin transports
maildir:
  driver = appendfile
  directory = %[1]s/spool/mail
  maildir_format
`

// asEximUser runs a command with a user of Exim's own, which the machine need not have.
const asEximUser = `echo Debian-exim:x:65533:65533::/:/bin/false | cat /etc/passwd - >passwd &&
	echo Debian-exim:x:65533: | cat /etc/group - >group && mkdir spool && chown 65533:65533 spool &&
	mount --bind passwd /etc/passwd && mount --bind group /etc/group && exec "$@"`

// StartExim starts a real mail server on loopback. It returns its address, and a function that waits for a delivered
// message that has a text.
func StartExim(t *testing.T) (address string, await func(text string) string) {
	exim, err := exec.LookPath("exim4")
	if err != nil || os.Geteuid() != 0 {
		tier.Missing(t, "a real mail server needs root and exim4: run scripts/test clients")
	}
	dir, err1 := os.MkdirTemp("", "exim") // its user cannot enter t.TempDir
	l, err2 := net.Listen("tcp", "127.0.0.1:0")
	if err := errors.Join(err1, err2); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	address, config := l.Addr().String(), filepath.Join(dir, "exim.conf")
	cmd := exec.Command("unshare", "-m", "sh", "-c", asEximUser, "-",
		exim, "-C", config, "-bdf", "-oX", strings.Replace(address, ":", ".", 1))
	cmd.Dir, cmd.SysProcAttr = dir, &syscall.SysProcAttr{Setpgid: true}
	err = errors.Join(l.Close(), os.Chmod(dir, 0o755), os.WriteFile(config, fmt.Appendf(nil, eximConfig, dir), 0o644))
	if err = errors.Join(err, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // it may have failed already
		_ = cmd.Wait()
	})
	tier.WaitUntil(t, "Exim listens", func() bool {
		c, err := net.Dial("tcp", address)
		return err == nil && c.Close() == nil
	})
	return address, func(text string) (found string) {
		t.Helper()
		tier.WaitUntil(t, "a mail has "+text, func() bool {
			found = findMail(filepath.Join(dir, "spool/mail/new"), text)
			return found != ""
		})
		return found
	}
}

func findMail(dir, text string) string {
	names, _ := filepath.Glob(filepath.Join(dir, "*")) // the pattern is valid
	for _, name := range names {
		if mail, err := os.ReadFile(name); err == nil && strings.Contains(string(mail), text) {
			return string(mail)
		}
	}
	return ""
}
