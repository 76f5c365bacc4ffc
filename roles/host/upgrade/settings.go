package upgrade

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"eucad/api/admin"
	"eucad/store/cloud/place"
)

func wholeHost(_ context.Context, h host) ([]admin.Finding, error) {
	var last struct{ Upgraded bool }
	saved, err := os.ReadFile(filepath.Join(h.Dir, "node", "sharing.json"))
	if errors.Is(err, fs.ErrNotExist) { // releases that took the whole host did not write it
		_, absent := os.Stat(filepath.Join(h.Dir, "node", "volumes"))
		last.Upgraded, err = absent == nil, nil
	} else if err == nil {
		err = json.Unmarshal(saved, &last)
	}
	affected := last.Upgraded && h.Hypervisor != "sim"
	routing := noteIf(affected && !h.isSet("EUCAD_HOST_ROUTING"), "this host will stop routing between its own networks",
		"if other machines use it as a router, first run: eucad setup --host-routing on")
	memory := noteIf(affected && !h.isSet("EUCAD_NODE_MEMORY"),
		"this host will stop offering huge pages and other libvirt domains' memory to guests; no guest stops",
		"to keep its capacity, first run: eucad setup --node-memory all")
	return append(routing, memory...), err
}

func slurmGraceTime(_ context.Context, h host) ([]admin.Finding, error) {
	return noteIf(h.Lend.Batch != nil, "this batch node will evict its guests during Slurm's GraceTime",
		"add GraceTime=300 to the partition eucad in slurm.conf, and restart eucad slurm borrow after the upgrade"), nil
}

func unverifiedMail(_ context.Context, h host) ([]admin.Finding, error) {
	u, err := url.Parse(h.Notifications.SMTP)
	if err != nil {
		return nil, err
	}
	local := u.Hostname() == "localhost" || net.ParseIP(u.Hostname()).IsLoopback()
	return noteIf(u.Scheme == "smtp" && u.User == nil && !local,
		"emails will need STARTTLS and a valid certificate at "+u.Host,
		"if it has none, add its CA to this host, or run after the upgrade: eucad setup --smtp smtp+insecure://"+u.Host), nil
}

func failingAdmission(_ context.Context, h host) ([]admin.Finding, error) {
	if h.store == nil || !place.IsScript(h.Policy) {
		return nil, nil
	}
	text, err := os.ReadFile(h.Policy)
	return noteIf(strings.Contains(string(text), "def admit"),
		"a launch will be refused if admit in "+h.Policy+" fails", "fix the failures that eucad doctor reports"), err
}

func customerKeysOverHTTP(_ context.Context, h host) ([]admin.Finding, error) {
	return noteIf(h.API.InsecureHTTP && len(h.TrustedProxies) == 0,
		"S3 will refuse customers' keys (SSE-C) over plain HTTP",
		"if a proxy ends TLS, first run: eucad setup --trusted-proxies ADDRESS"), nil
}

// everyCloud has the steps for what eucad cannot examine, such as cron jobs.
func everyCloud(_ context.Context, h host) ([]admin.Finding, error) {
	isFrontEnd := h.store != nil
	return slices.Concat(
		noteIf(isFrontEnd, "eucad backup --to will copy everything, and need the space for that",
			"after the upgrade, confirm a copy of the backups' key: see eucad backup key --help"),
		noteIf(isFrontEnd, "scripts will need --yes for commands that destroy, such as eucad backup prune", seeChangelog),
	), nil
}
