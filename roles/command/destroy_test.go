package command

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
	"eucad/roles/config"
)

// sparing lists the commands that need no confirmation, by the reason. All others must be built with destroying.
var sparing = map[string]string{
	"it only reads, or writes a file that the operator names": `account domain list, account key list, account list,
		account policy show, account show, audit, automation status, backup list, backup show, backup verify, ca export,
		ca list,
		cdk-template, check, console, credentials, deletions status, doctor, events, explain, frontend list,
		image catalog, image list, instance console, instances, members, metrics, node capacity, node groups,
		node lending, node list, orphan list, pack list, pool list, pool status, print, rebalance preview,
		recycle-bin list,
		recycle-bin status, replay, report, sim console, sim env, site-network list, sla, sso show, tasks, token list,
		status, top, trace export, trace generate, usage, zone list, help, volume list`,
	"it adds something, and deletes only what it has made": `account create, account domain add, account key create,
		backup, backup key, ca replace, image import, image pull, image update-keys, install, orphan adopt, selftest, sim,
		pack import, rds recover, site-network add, sso allow, token create, zone add`,
	"it changes a setting or ends an access, which the operator can give back": `account domain remove,
		account key disable, account key enable, account limit, account policy remove, account policy set,
		account reset-key-policy, account resume, account revoke-sessions, account suspend, automation hold, ca finish,
		frontend change-settings, frontend handover, frontend remove, node baseline, node cordon, node lend,
		node uncordon, pool map, recycle-bin set, setup, setup-selinux, site-network grant, site-network remove,
		site-network revoke, site-network set, sso revoke, sso set, token revoke`,
	"it stops, interrupts or moves something as its owner has been told to expect": `instance migrate, instance stop,
		node drain, node maintain, node reclaim, pool cancel, pool move, pool pause, pool resume, shutdown-guests,
		sim fail, sim healthy, sim impair, sim interrupt, sim load, sim recover, sim unhealthy, slurm borrow,
		slurm epilog, slurm evict, slurm prolog`,
	"it keeps what it replaces":                          `database migrate`,
	"it lets deletions proceed that others have ordered": `automation release, deletions resume`,
}

func TestEveryCommandIsClassified(t *testing.T) {
	all, spares := allCommands(), map[string]bool{}
	for _, list := range sparing {
		for name := range strings.SplitSeq(list, ",") {
			name = strings.TrimSpace(name)
			if spares[name] = true; all[name] == nil {
				t.Errorf("there is no command %q", name)
			}
		}
	}
	for name, c := range all {
		if len(c.Commands) > 0 && len(c.Flags) == 0 { // it only shows its help
			continue
		}
		switch asks := slices.ContainsFunc(c.Flags, func(f cli.Flag) bool { return f.String() == yesFlag().String() }); {
		case !asks && hasOption(c, "yes"):
			t.Errorf("%s has its own --yes; build it with destroying", name)
		case asks == spares[name]:
			t.Errorf("%s must either be built with destroying, or be listed in sparing with the reason", name)
		}
	}
}

// ask runs a command without a terminal, and returns what it shows on standard error, and its error.
func (c *simCloud) ask(line string, p Program) string {
	var shown strings.Builder
	app := newApp(io.Discard, p)
	app.ErrWriter, app.Reader = &shown, strings.NewReader("alice\nyes\n") // a pipe is no typed answer
	err := runApp(c.t.Context(), app, strings.Fields("eucad "+line+" --dir "+c.dir))
	return fmt.Sprint(&shown, err)
}

func TestNothingIsDestroyedUnasked(t *testing.T) {
	c := newTenant(t)
	p := Program{RepairStorage: func(_ context.Context, _ config.Config, r admin.Repair) (admin.Repaired, error) {
		if !r.DryRun {
			t.Error("the repair has run")
		}
		return admin.Repaired{Lines: []string{"dropped s3://a/b"}}, nil
	}} // a call of any other function would panic
	for line, listed := range map[string]string{
		"account delete alice":                "despite termination protection: " + c.id,
		"account delete --now --json alice":   "instance: 1",
		"account close alice":                 "after 90 days",
		"account key delete " + c.AccessKeyID: c.AccessKeyID,
		"instance terminate --force " + c.id:  "vol-",
		"image remove ami-1":                  "ami-1",
		"node approve 52:54:00:12:34:56":      "52:54:00:12:34:56",
		"orphan remove unindexed-blobs":       "unindexed-blobs",
		"pack remove base":                    "base",
		"purge":                               c.dir + "/eucad.db",
		"recycle-bin purge vol-1":             "vol-1",
		"sso remove":                          "the provider",
		"storage accept messages":             "all queued messages",
		"storage accept volumes a":            "in the zone",
		"storage repair objects":              "s3://a/b",
		"uninstall --ssh false n1":            "n1",
		"zone remove b":                       "default subnet",
	} {
		if got := c.ask(line, p); !strings.Contains(got, listed) || !strings.Contains(got, "add --yes") {
			t.Errorf("%s: got %q, want %q and a refusal", line, got, listed)
		}
	}
	if body := c.call("Action=DescribeInstances"); !strings.Contains(body, "<name>running<") {
		t.Errorf("alice's instances: %s", body)
	}
}

func TestAccountDeletionCanBeUndone(t *testing.T) {
	c := newTenant(t)
	c.s3("PUT", "notes", "")
	c.s3("PUT", "notes/a", "kept")
	c.prints("account delete --yes --no-wait alice", "--no-wait needs --now")
	c.prints("account delete --yes alice", "unless you run: eucad account resume alice")
	if body := c.call("Action=DescribeInstances"); !strings.Contains(body, "Blocked") {
		t.Errorf("a deleted account's call: %s", body)
	}
	c.eucad("account", "resume", "alice")
	c.until(func() bool { return strings.Contains(c.call("Action=DescribeInstances"), "<name>stopped<") })
	if got := c.s3("GET", "notes/a", ""); got != "kept" {
		t.Errorf("its object is %q", got)
	}
}
