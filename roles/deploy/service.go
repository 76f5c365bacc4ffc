package deploy

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"eucad/store/file"
)

// Files of eucad.service.
const (
	ConfFile  = "/etc/eucad/eucad.conf"
	tokenFile = "/etc/eucad/token" // until the host has joined
)

// A Conf is the text of an environment file (systemd.exec(5), EnvironmentFile).
type Conf string

// ReadConf returns that of this host's service.
func ReadConf() (Conf, error) {
	b, err := os.ReadFile(ConfFile)
	return Conf(b), err
}

// Variable returns the one that stands for a flag.
func Variable(flag string) string {
	return "EUCAD_" + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// Get returns the value of a variable, "" for none.
func (c Conf) Get(variable string) (value string) {
	for line := range strings.Lines(string(c)) {
		if v, ok := strings.CutPrefix(strings.TrimSpace(line), variable+"="); ok {
			value = v
		}
	}
	if v, err := strconv.Unquote(value); err == nil {
		return v
	}
	return strings.Trim(value, "'")
}

// With returns the text with a variable set: where it is, else where its default is shown, else at the end.
func (c Conf) With(variable, value string) Conf {
	if strings.ContainsAny(value, " \t\n\"'\\`") {
		value = strconv.Quote(value)
	}
	for _, lead := range []string{`[ \t]*`, "#"} {
		if line := regexp.MustCompile("(?m)^" + lead + variable + "=.*$"); line.MatchString(string(c)) {
			return Conf(line.ReplaceAllLiteralString(string(c), variable+"="+value))
		}
	}
	return c + Conf("\n"+variable+"="+value+"\n")
}

// SetUp has this host's service run with these settings, and says what it did.
// token is a file with one to join by, or "". Settings that it does not start with are taken back.
func SetUp(ctx context.Context, conf Conf, token string) (did string, err error) {
	was, err := ReadConf()
	if err != nil {
		return "", err
	}
	if err := checkDir(conf.Get(Variable("dir"))); err != nil {
		return "", err
	}
	if token != "" {
		b, err := os.ReadFile(token)
		if err != nil {
			return "", fmt.Errorf("--token takes a file that has the token: %w", errors.Unwrap(err)) // its name may be one
		}
		if err := file.Write(tokenFile, b); err != nil {
			return "", err
		}
		conf = conf.With(Variable("token"), tokenFile)
	}
	ran, enabled := systemctl(ctx, "is-active") == nil, systemctl(ctx, "is-enabled") == nil
	if err := file.Write(ConfFile, []byte(conf)); err != nil {
		return "", err
	}
	if err := systemctl(ctx, "enable", "--no-reload"); err != nil {
		return "", err
	}
	if _, err := os.Stat("/run/systemd/system"); err != nil {
		return "eucad will start with this system", nil
	}
	if did = "eucad runs as it did"; !ran || conf != was || token != "" {
		did, err = "eucad runs", systemctl(ctx, "restart")
	}
	if err == nil {
		_, err = local.run(ctx, nil, "await", "120")
	}
	os.Remove(tokenFile)
	if err == nil {
		return did, nil
	}
	undo := []string{"disable", "--now"}
	if ran || enabled {
		undo = []string{"restart"}
	}
	return "", errors.Join(err, file.Write(ConfFile, []byte(was)), systemctl(context.WithoutCancel(ctx), undo...))
}

// checkDir returns an error if a directory has files of others, which would go with eucad's.
func checkDir(dir string) error {
	if _, err := os.Stat(filepath.Join(dir, "eucad.lock")); err == nil {
		return nil
	}
	all, _ := os.ReadDir(dir) // there may be none yet
	if slices.ContainsFunc(all, func(e fs.DirEntry) bool { return e.Name() != "lost+found" }) {
		return fmt.Errorf("--dir %s has other files; name one of eucad's own, such as %s", dir, filepath.Join(dir, "eucad"))
	}
	return nil
}

func systemctl(ctx context.Context, args ...string) error {
	if out, err := exec.CommandContext(ctx, "systemctl", append(args, "eucad.service")...).CombinedOutput(); err != nil {
		return fmt.Errorf("systemctl %s eucad: %w: %s", args[0], err, bytes.TrimSpace(out))
	}
	return nil
}
