package support

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
)

// Variables are a process's environment, its options as EUCAD_… variables, or the service's configuration file.
type Variables map[string]string

// publicOptions are those whose values a report shows. Any other appears only by name.
const publicOptions = `role dir region listen console serial-ssh tls-cert tls-key insecure-http trusted-proxies
	peer-listen join mesh public-range public-interface public-routing ipv6-range domain dns-listen aws-names
	cpu-model numa dedicated-cpus huge-pages nested-virtualization sim-cpus
	guests-reach host-routing hypervisor libvirt policy types pci-devices cpu-overcommit memory-overcommit
	disk-overcommit node-cpus node-memory lend-windows lend-idle lend-load lend-batch volumes volume-pool
	unencrypted-buckets tenant-restores
	database-traffic-gib backup-every full-backup-every full-backup-keep log metrics prices sla usage-days smtp-from
	lend-rebind sns-reach proxy-bypass sim-zones sim-nodes sim-speed zones database-gib objects-gib`

// urlOptions are shown without their user, password and query.
const urlOptions = "endpoint console-url acme database objects full-backup-to smtp proxy"

// Settings returns a source that lists variables, with the values that the allow lists permit.
func Settings(name string, v Variables) Source {
	return Source{Name: name, Write: func(_ context.Context, w io.Writer) error {
		for _, variable := range slices.Sorted(maps.Keys(v)) {
			fmt.Fprintf(w, "%s=%s\n", variable, publicValue(variable, v[variable]))
		}
		return nil
	}}
}

func publicValue(variable, value string) string {
	name, ours := strings.CutPrefix(variable, "EUCAD_")
	option := strings.ToLower(strings.ReplaceAll(name, "_", "-"))
	switch {
	case value == "", ours && slices.Contains(strings.Fields(publicOptions), option):
		return value
	case ours && slices.Contains(strings.Fields(urlOptions), option):
		return publicURL(value)
	}
	return redacted
}

// publicURL does not use net/url, because a report must also show a malformed setting, and PostgreSQL's host lists.
func publicURL(value string) string {
	base, query, _ := strings.Cut(value, "?")
	scheme, rest, isURL := strings.Cut(base, "://")
	switch {
	case strings.HasPrefix(value, "/"): // a directory
		return value
	case !isURL || strings.ContainsAny(scheme, " =:@") || strings.Contains(query, "@"):
		return redacted
	}
	return scheme + "://" + rest[strings.LastIndex(rest, "@")+1:]
}
