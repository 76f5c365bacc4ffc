package deploy

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"eucad/store/base/textfile"
)

// FrontEndOnly lists the settings that have no effect on heads and nodes.
var FrontEndOnly = []string{"acme", "aws-names", "backup-every", "console", "console-url", "full-backup-every",
	"full-backup-keep", "full-backup-to", "database-traffic-gib", "objects", "policy", "prices",
	"serial-ssh", "sla", "tls-cert", "tls-key", "types", "unencrypted-buckets", "usage-days",
	"cpu-overcommit", "disk-overcommit", "memory-overcommit", "trusted-proxies",
	"database-gib", "objects-gib", "notify",
	"smtp", "smtp-from", "smtp-password-file", "sns-reach", "tenant-restores", "zones"}

// ParseTargets reads lines of HOST [NAME=VALUE…]. defaults holds NAME=VALUE words for all hosts.
// A NAME is zone, or that of a setting.
func ParseTargets(lines []textfile.Line, defaults string, isSetting func(string) bool) (targets []Target, err error) {
	for _, line := range lines {
		words, err := line.Fields()
		if err != nil {
			return nil, err
		}
		if len(words) == 0 {
			continue
		}
		t, err := parseTarget(words, defaults, isSetting, func(format string, args ...any) {
			slog.Warn(line.Errorf(format, args...).Error())
		})
		if err != nil {
			return nil, line.Errorf("%w", err)
		}
		if slices.ContainsFunc(targets, func(o Target) bool { return strings.EqualFold(o.Host, t.Host) }) {
			return nil, line.Errorf("%s is listed twice", t.Host)
		}
		targets = append(targets, t)
	}
	if len(targets) == 0 {
		return nil, errors.New("no hosts: name them as arguments, or in a file with --hosts")
	}
	return targets, nil
}

func parseTarget(words []string, defaults string, isSetting func(string) bool,
	warn func(format string, args ...any)) (Target, error) {
	t := Target{Host: words[0], Settings: map[string]string{}}
	if strings.ContainsAny(t.Host, `=,;"'`) {
		return t, fmt.Errorf("%q is not a host name; write HOST [NAME=VALUE…], separated by spaces and without quotes", t.Host)
	}
	var frontEndOnly []string
	for _, group := range [][]string{strings.Fields(defaults), words[1:]} {
		for i, word := range group {
			name, value, ok := strings.Cut(word, "=")
			switch {
			case ok && name == "zone":
				t.Zone = value
			case name == "regime":
				return t, fmt.Errorf("%s: regime no longer exists; use public-routing", t.Host)
			case ok && isSetting(name):
				t.Settings[name] = value
			default:
				return t, fmt.Errorf("%s: %q is not zone=ZONE or a setting of eucad such as log=debug", t.Host, word)
			}
			if slices.Contains(FrontEndOnly, name) {
				frontEndOnly = append(frontEndOnly, name)
			}
			repeats := func(w string) bool { return strings.HasPrefix(w, name+"=") && slices.Contains(words[1:], w) }
			if slices.ContainsFunc(group[:i], repeats) {
				warn("%s: %s is set twice; the last value counts", t.Host, name)
			}
		}
	}
	if t.IsFrontEnd() {
		return t, nil
	}
	for _, name := range frontEndOnly {
		warn("%s: %s has no effect on a head or node", t.Host, name)
	}
	if role := t.Settings["role"]; !slices.Contains([]string{"node", "cluster", "cluster,node", "node,cluster"}, role) {
		return t, fmt.Errorf("%s: the role must be node, cluster, cluster,node, frontend or all, not %q", t.Host, role)
	}
	return t, nil
}
