package selinux

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"eucad/store/base/lazy"
)

const (
	auditLog = "/var/log/audit/audit.log"

	// maxAuditBytes is how much of a log's end is searched. auditd rotates at this size by default.
	maxAuditBytes = 8 << 20

	// maxDenials is how many of the newest records are parsed, so that a flood does not make doctor time out.
	maxDenials = 500
)

var (
	denialRecord = lazy.Regexp(
		`avc: +denied +\{ ([a-z_ ]+) \}(.*) scontext=([\w:,.-]+) tcontext=([\w:,.-]+) tclass=(\w+)`)
	denialTime   = lazy.Regexp(`audit\((\d+)\.`)
	denialObject = lazy.Regexp(` (?:path|name)="([!#-~]{1,200})"`)

	ourDenials = []string{"eucad", ":svirt_", ":swtpm_t:", ":virtd_t:", ":virtqemud_t:", ":virtlogd_t:"}
)

// Denials describes what SELinux has denied to eucad, libvirt and guests since a time, newest first, and each
// kind once. It includes what a permissive host would have denied.
func Denials(ctx context.Context, since time.Time) ([]string, error) {
	if !exists("/run/auditd.pid") && !exists("/run/audit/auditd.pid") || !exists(auditLog) {
		out, err := exec.CommandContext(ctx, "journalctl", "--quiet", "--output=cat", "--lines=20000",
			fmt.Sprintf("--since=@%d", since.Unix()), "_TRANSPORT=audit", "_TRANSPORT=kernel").Output()
		if err != nil {
			return nil, fmt.Errorf("auditd is not running, and journalctl failed: %w", err)
		}
		return parseDenials(string(out), since), nil
	}
	rotated, _ := readEnd(auditLog + ".1") // there may be none
	log, err := readEnd(auditLog)
	return parseDenials(rotated+log, since), err
}

func readEnd(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	f.Seek(-maxAuditBytes, io.SeekEnd) // fails for a shorter file
	b, err := io.ReadAll(f)
	return string(b), err
}

// parseDenials leaves out semodule, which Debian's policy harmlessly denies something for each module, eucad's too.
func parseDenials(log string, since time.Time) (denials []string) {
	seen, parsed := map[string]bool{}, 0
	for _, line := range slices.Backward(strings.Split(log, "\n")) {
		if !strings.Contains(line, "avc: ") || strings.Contains(line, ":semanage_t:") {
			continue
		}
		if at := denialTime().FindStringSubmatch(line); at != nil { // the journal has selected by time
			if seconds, _ := strconv.ParseInt(at[1], 10, 64); seconds < since.Unix() {
				continue
			}
		}
		if !slices.ContainsFunc(ourDenials, func(word string) bool { return strings.Contains(line, word) }) {
			continue
		}
		if parsed++; parsed > maxDenials {
			break
		}
		m := denialRecord().FindStringSubmatch(line)
		if m == nil {
			continue
		}
		source, _ := Split(m[3])
		target, _ := Split(m[4])
		text := fmt.Sprintf("%s { %s } on %s %s", source, m[1], target, m[5])
		if seen[text] {
			continue
		}
		seen[text] = true
		if object := denialObject().FindStringSubmatch(m[2]); object != nil {
			text += " " + object[1]
		}
		if strings.Contains(line, " permissive=1") {
			text += " (not enforced)"
		}
		denials = append(denials, text)
	}
	return denials
}
