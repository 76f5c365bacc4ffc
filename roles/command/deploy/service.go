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

	"eucad/roles/config"
	"eucad/store/base/file"
	"eucad/store/base/textfile"
)

// Files of eucad.service.
const (
	ConfFile  = "/etc/eucad/eucad.conf"
	tokenFile = "/etc/eucad/token" // until the host has joined
)

// tokenPrefix starts every join token; see peer.Token.
const tokenPrefix = "eucad1."

// A Conf is the text of an environment file (systemd.exec(5), EnvironmentFile).
type Conf string

// ReadConf returns that of this host's service.
func ReadConf() (Conf, error) {
	f, err := textfile.Read(ConfFile)
	return Conf(f.Text), err
}

// Variable returns the one that stands for a flag.
func Variable(flag string) string {
	return "EUCAD_" + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// Get returns the value of a variable, "" for none.
func (c Conf) Get(variable string) (value string) {
	for _, line := range c.lines() {
		if name, v, ok := strings.Cut(line, "="); ok && strings.TrimSpace(name) == variable {
			value = strings.TrimSpace(v)
		}
	}
	if v, err := strconv.Unquote(value); err == nil {
		return v
	}
	return strings.Trim(value, "'")
}

// Has reports whether a variable is set, even to an empty value.
func (c Conf) Has(variable string) bool {
	for _, line := range c.lines() {
		if name, _, ok := strings.Cut(line, "="); ok && strings.TrimSpace(name) == variable {
			return true
		}
	}
	return false
}

// With returns the text with a variable set: where it is, else where its default is shown, else at the end.
func (c Conf) With(variable, value string) Conf {
	if strings.ContainsAny(value, " \t\n\"'\\`") {
		value = strconv.Quote(value)
	}
	for _, form := range []string{`[ \t]*%s[ \t]*=(\\[\s\S]|.)*`, `#%s[ \t]*=.*`} {
		if line := regexp.MustCompile("(?m)^" + fmt.Sprintf(form, variable)); line.MatchString(string(c)) {
			return Conf(line.ReplaceAllLiteralString(string(c), variable+"="+value))
		}
	}
	return c + Conf("\n"+variable+"="+value+"\n")
}

// SetUp has this host's service run with these settings, and says what it did.
// token is a file with a join token, or "". Settings that it does not start with are taken back.
func SetUp(ctx context.Context, conf Conf, token string) (did string, err error) {
	was, err := os.ReadFile(ConfFile) // not decoded: a change of encoding needs a restart too
	if err != nil {
		return "", err
	}
	if err := checkDir(conf.Get(Variable("dir"))); err != nil {
		return "", err
	}
	if err := conf.requireMounts(ctx); err != nil {
		return "", err
	}
	newPolicy, err := conf.installSELinux(ctx)
	if err != nil {
		return "", err
	}
	if err := conf.startLibvirt(ctx); err != nil {
		return "", err
	}
	if token != "" {
		if token, err = readToken(token); err != nil {
			return "", err
		}
		if err := file.Write(tokenFile, []byte(token+"\n")); err != nil {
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
		return "eucad is enabled and will start at boot", nil
	}
	if did = "eucad is already running with these settings"; !ran || conf != Conf(was) || token != "" || newPolicy {
		did, err = "eucad is running", systemctl(ctx, "restart")
	}
	if err == nil {
		_, err = local.run(ctx, nil, "await", "300") // an emulated or busy host needs minutes
	}
	os.Remove(tokenFile)
	if err == nil {
		return did, nil
	}
	undo := []string{"disable", "--now"}
	if ran || enabled {
		undo = []string{"restart"}
	}
	ctx = context.WithoutCancel(ctx)
	return "", errors.Join(err, file.Write(ConfFile, was), Conf(was).requireMounts(ctx), systemctl(ctx, undo...))
}

// readToken returns the join token in a file.
func readToken(name string) (string, error) {
	f, err := os.Open(name)
	if err != nil && strings.HasPrefix(name, tokenPrefix) {
		return "", config.ErrTokenAsArgument
	}
	if err != nil { // without the name, which may be a damaged token
		return "", fmt.Errorf("--token is not a readable file: %w", errors.Unwrap(err))
	}
	defer f.Close()
	token, err := textfile.ReadFirstLine(name, f)
	if err == nil && token == "" {
		err = fmt.Errorf("--token: %s is empty; eucad token create on the front end prints a token", name)
	}
	return token, err
}

// checkDir returns an error if a directory has files of others, which would go with eucad's.
func checkDir(dir string) error {
	if _, err := os.Stat(filepath.Join(dir, "eucad.lock")); err == nil {
		return nil
	}
	all, _ := os.ReadDir(dir) // there may be none yet
	if slices.ContainsFunc(all, func(e fs.DirEntry) bool { return e.Name() != "lost+found" }) {
		return fmt.Errorf("--dir %s contains other files; use a dedicated directory, such as %s",
			dir, filepath.Join(dir, "eucad"))
	}
	return nil
}

func systemctl(ctx context.Context, args ...string) error {
	if out, err := exec.CommandContext(ctx, "systemctl", append(args, "eucad.service")...).CombinedOutput(); err != nil {
		return fmt.Errorf("systemctl %s eucad: %w: %s", args[0], err, bytes.TrimSpace(out))
	}
	return nil
}
