package support

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"eucad/store/base/distro"
)

const (
	maxScanned = 8 << 20 // bytes at the end of a log that are searched
	maxRouters = 64      // each takes several processes

	journal = "journalctl --quiet --no-pager --output=short-iso --lines=10000 "
)

// System returns the sources that need no running eucad. dir is the state directory.
func System(dir, version string) []Source {
	return []Source{
		{Name: "versions.txt", Write: func(ctx context.Context, w io.Writer) error {
			fmt.Fprintf(w, "eucad %s, %s\nclock: %s\n", version, runtime.Version(), time.Now().Format(time.RFC3339))
			commands := []string{"uname -srvm", "cat /etc/os-release"}
			for program := range strings.FieldsSeq("libvirtd virtqemud " + distro.Host().Get("qemu-program")) {
				if _, err := exec.LookPath(program); err == nil { // no host has all of them
					commands = append(commands, program+" --version")
				}
			}
			return transcript(ctx, w, commands...)
		}},
		{Name: "eucad.log", Write: func(ctx context.Context, w io.Writer) error {
			return searchLog(ctx, w, filepath.Join(dir, "eucad.log"), "--unit=eucad --unit=eucad-guests", isNotDebug)
		}},
		{Name: "denials.log", Write: func(ctx context.Context, w io.Writer) error {
			return searchLog(ctx, w, "/var/log/audit/audit.log", "_TRANSPORT=audit _TRANSPORT=kernel", isDenial)
		}},
		{Name: "nftables.txt", Write: func(ctx context.Context, w io.Writer) error {
			return transcript(ctx, w, "nft list ruleset")
		}},
		{Name: "routes.txt", Write: func(ctx context.Context, w io.Writer) error {
			return transcript(ctx, w, "ip address", "ip rule", "ip route show table all",
				"grep -r --include=*forwarding . /proc/sys/net")
		}},
		{Name: "routers.txt", Write: routers},
	}
}

// isNotDebug rejects debug lines, which may quote tenants' requests.
func isNotDebug(line string) bool { return !strings.Contains(line, "level=DEBUG") }

func isDenial(line string) bool {
	return strings.Contains(line, "avc:  denied") || strings.Contains(line, "SELINUX_ERR") ||
		strings.Contains(line, `apparmor="DENIED"`)
}

// routers writes the routes and rules in the network namespaces of VPCs.
func routers(ctx context.Context, w io.Writer) error {
	all, _ := filepath.Glob("/run/netns/eucad-*") // the pattern is valid
	var last error
	for n, path := range all {
		if n == maxRouters {
			return fmt.Errorf("it has only the first %d of %d routers", maxRouters, len(all))
		}
		enter := "nsenter --net=" + path
		if err := transcript(ctx, w, enter+" ip route show table all", enter+" nft list ruleset"); err != nil {
			last = err
		}
	}
	return last
}

// searchLog writes matching lines from the end of a file or, without that file, from a selection of the journal.
func searchLog(ctx context.Context, w io.Writer, path, selection string, match func(line string) bool) error {
	end := &tail{limit: maxScanned}
	err := readEnd(end, path)
	if errors.Is(err, fs.ErrNotExist) {
		if err = run(ctx, end, journal+selection); err == nil && len(end.data) == 0 {
			err = fmt.Errorf("there is no %s, and the journal has no such entries", path)
		}
	}
	data, _ := end.lines()
	writeLines(w, data, match)
	return err
}

func readEnd(to *tail, path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	length := int64(to.limit) + 1 // so that it notices the cut
	_, err = io.Copy(to, io.NewSectionReader(f, max(info.Size()-length, 0), length))
	return err
}

func writeLines(w io.Writer, text []byte, match func(line string) bool) {
	for line := range bytes.Lines(text) {
		if match(string(line)) {
			w.Write(line)
		}
	}
}

// transcript writes each command and its output.
func transcript(ctx context.Context, w io.Writer, commands ...string) (err error) {
	for _, command := range commands {
		fmt.Fprintf(w, "$ %s\n", command)
		err = errors.Join(err, run(ctx, w, command))
	}
	return err
}

func run(ctx context.Context, w io.Writer, command string) error {
	words, stderr := strings.Fields(command), &tail{limit: 1 << 10}
	cmd := exec.CommandContext(ctx, words[0], words[1:]...)
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = w, stderr, time.Second
	switch err := cmd.Run(); {
	case errors.Is(err, exec.ErrNotFound):
		return fmt.Errorf("%s is not installed", words[0])
	case err != nil:
		message, _ := stderr.lines()
		return fmt.Errorf("%s: %w: %s", words[0], err, bytes.TrimSpace(message))
	}
	return nil
}
