package slurm

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"eucad/api/admin"
	"eucad/roles/node/lend"
	"eucad/store/base/hostlist"
)

// Check returns eucad doctor's findings about a batch node.
func Check(ctx context.Context, c Client, g *lend.Gate) (found []admin.Finding) {
	if why := g.Refusal(); why != "" {
		found = append(found, admin.Finding{What: "slurm: " + why, Fix: "remove the cause, and cancel that job"})
	}
	config, err := c(ctx, "scontrol", "show", "config")
	var partitions string
	if err == nil {
		partitions, err = c(ctx, "scontrol", "--all", "--oneliner", "show", "partition")
	}
	switch {
	case errors.Is(err, exec.ErrNotFound):
		return append(found, admin.Finding{Skipped: true, What: "the batch system's hooks: scontrol is not in the PATH"})
	case err != nil:
		return append(found, admin.Finding{What: "slurm: cannot read its settings: " + err.Error(),
			Fix: "make scontrol show config work on this node"})
	}
	k := checker{config: parseSettings(strings.Split(config, "\n"))}
	k.checkHook("Prolog")
	k.checkHook("Epilog")
	k.require(strings.Contains(k.config.get("PrologFlags"), "Alloc"),
		"the prolog does not run before users can log in to their job's node", "add Alloc to PrologFlags")
	k.checkPartitions(partitions)
	if !slices.ContainsFunc(k.found, func(f admin.Finding) bool { return !f.OK }) {
		found = append(found, admin.Finding{OK: true, What: "slurm: jobs preempt placeholders, and wait for guests to leave"})
	}
	return append(found, k.found...)
}

// settings has several values for a name that scontrol numbers, such as Prolog[0].
type settings map[string][]string

func parseSettings(pairs []string) settings {
	s := settings{}
	for _, pair := range pairs {
		if name, value, ok := strings.Cut(pair, "="); ok {
			name, _, _ = strings.Cut(strings.TrimSpace(name), "[")
			s[name] = append(s[name], strings.TrimSpace(value))
		}
	}
	return s
}

func (s settings) get(name string) string { return cmp.Or(s[name]...) }

func (s settings) number(name string) int {
	n, _ := strconv.Atoi(strings.TrimSuffix(s.get(name), " sec"))
	return n
}

type checker struct {
	config settings
	found  []admin.Finding
}

func (k *checker) require(ok bool, problem, change string) {
	if !ok {
		k.found = append(k.found, admin.Finding{What: "slurm: " + problem, Fix: "in slurm.conf, " + change})
	}
}

func (k *checker) checkHook(hook string) {
	k.require(slices.ContainsFunc(k.config[hook], k.callsEucad), "no executable "+hook+" on this node calls eucad",
		"set "+hook+" to the script from eucad print slurm-hook, or to one that calls it")
	name := hook + "Timeout"
	if k.config.get(name) == "" {
		name = "PrologEpilogTimeout"
	}
	limit := time.Duration(k.config.number(name)) * time.Second
	k.require(limit == 0 || limit > lend.ReclaimTime, fmt.Sprintf("the %s times out after %.0f s, but a reclaim can "+
		"take %.0f s", hook, limit.Seconds(), lend.ReclaimTime.Seconds()), "set "+name+"=600")
}

func (k *checker) callsEucad(pattern string) bool {
	files, _ := filepath.Glob(pattern)
	if !filepath.IsAbs(pattern) { // beside slurm.conf, which a node without one gets from the controller
		files = []string{filepath.Join(filepath.Dir(k.config.get("SLURM_CONF")), pattern), "/run/slurm/conf/" + pattern}
	}
	return slices.ContainsFunc(files, func(name string) bool {
		if _, err := exec.LookPath(name); err != nil {
			return false
		}
		text, _ := os.ReadFile(name)
		return bytes.Contains(text, []byte("eucad"))
	})
}

func (k *checker) checkPartitions(text string) {
	all := map[string]settings{}
	for line := range strings.Lines(text) {
		p := parseSettings(strings.Fields(line))
		all[p.get("PartitionName")] = p
	}
	ours := all[partition]
	if k.require(ours != nil, "there is no partition "+partition, "add it as in docs/install/slurm.md"); ours == nil {
		return
	}
	const give = "give the partition " + partition + " "
	k.require(ours.get("RootOnly") == "YES", "users can submit jobs to the partition "+partition, give+"RootOnly=YES")
	k.require(ours.get("OverSubscribe") == "EXCLUSIVE" || ours.get("Exclusive") == "NODE",
		"placeholders may get only part of a node", give+"OverSubscribe=EXCLUSIVE")
	kind := k.config.get("PreemptType")
	if strings.HasSuffix(kind, "qos") {
		k.found = append(k.found, admin.Finding{Skipped: true,
			What: fmt.Sprint("slurm: whether each QOS preempts the placeholders, and theirs has GraceTime=", graceTime)})
		return
	}
	k.require(strings.HasSuffix(kind, "partition_prio"), "jobs do not preempt placeholders",
		"set PreemptType=preempt/partition_prio")
	mode := ours.get("PreemptMode")
	k.require(strings.Contains(mode, "CANCEL") || strings.Contains(mode, "REQUEUE"),
		"preemption does not end a placeholder", give+"PreemptMode=CANCEL")
	k.require(ours.number("GraceTime") >= graceTime, "a job may take back more nodes than it needs",
		fmt.Sprint(give, "GraceTime=", graceTime))
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if name != partition {
			k.checkPreempted(name, all)
		}
		k.require(name == partition || name == "" || all[name].number("PriorityTier") > ours.number("PriorityTier"),
			"jobs in the partition "+name+" do not preempt placeholders", "give it a higher PriorityTier than "+partition)
	}
}

// checkPreempted reports a partition of the site's whose jobs another can preempt. One that sets no PreemptMode has the
// cluster's, which placeholders need to be on.
func (k *checker) checkPreempted(name string, all map[string]settings) {
	p := all[name]
	mode := p.get("PreemptMode")
	for _, other := range slices.Sorted(maps.Keys(all)) {
		if mode == "" || mode == "OFF" || all[other].number("PriorityTier") <= p.number("PriorityTier") ||
			!shareNodes(p, all[other]) {
			continue
		}
		what := fmt.Sprintf("jobs in the partition %s preempt those in %s (%s)", other, name, mode)
		if mode == "CANCEL" && k.config.get("PreemptMode") == mode {
			k.require(false, what, "give "+name+" PreemptMode=OFF; if you want this, give "+name+" and "+partition+
				" PreemptMode=CANCEL, and the cluster PreemptMode=REQUEUE")
		} else {
			k.found = append(k.found, admin.Finding{OK: true, Note: true, What: "slurm: " + what,
				Fix: "if that is unwanted, give " + name + " PreemptMode=OFF"})
		}
		return
	}
}

// shareNodes reports whether two partitions have a node in common, or that cannot be ruled out.
func shareNodes(a, b settings) bool {
	const maxNodes = 1 << 17
	first, err := hostlist.ExpandUpTo(a.get("Nodes"), maxNodes)
	second, more := hostlist.ExpandUpTo(b.get("Nodes"), maxNodes)
	slices.Sort(first)
	return err != nil || more != nil || slices.ContainsFunc(second, func(node string) bool {
		_, found := slices.BinarySearch(first, node)
		return found
	})
}
