package check

import (
	"go/ast"
	"go/types"
	"maps"
	"strings"
	"testing"
)

// exemptions are the files that may terminate an instance in doubt from a service's loop.
var exemptions = map[string]string{
	"api/autoscaling/lifecycle.go": "a client has ordered the termination, or the instance never entered service",
	"api/cloudformation/turn.go":   "a client has ordered the operation, and its timeouts stand still",
	"api/ec2/fleet/doubt.go":       "ReplaceUnhealthyInstances, for a host that has failed alone",
	"api/ec2/reservation/loop.go":  "the capacity of an ended block is promised to others; it waits for Paused",
	"store/module/ec2/preempt.go":  "the capacity of an interrupted Spot instance is promised to others",
}

// harmlessLoops are the packages whose loops delete no data of tenants, and enforce none of their deadlines.
var harmlessLoops = map[string]string{
	"api/cost":   "it books usage",
	"api/ec2":    "it collects the loops of its families",
	"api/events": "it only emits events",
	"api/rds":    "it has only the loop of its monitor",

	"api/rds/monitor":       "it reads metrics and exports logs",
	"roles/frontend":        "it collects the loops of its parts",
	"roles/frontend/runner": "it runs the loops of others",
}

func TestExemptionsFromDoubtAreListed(t *testing.T) {
	t.Parallel()
	c, unused := load(t), maps.Clone(exemptions)
	c.eachUse(func(_ string, id *ast.Ident, o types.Object, owner string) {
		if owner != "store/module/deletion" || o.Name() != "Exempt" {
			return
		}
		file, _, _ := strings.Cut(c.place(id.Pos()), ":")
		if delete(unused, file); exemptions[file] == "" {
			t.Errorf("%s calls deletion.Exempt: wait on deletion.ErrInDoubt instead, or add the reason to exemptions", file)
		}
	})
	for file := range unused {
		t.Errorf("%s no longer calls deletion.Exempt: remove it from exemptions", file)
	}
}

func TestLoopsConsiderDoubt(t *testing.T) {
	t.Parallel()
	loops, asks := map[string]bool{}, map[string]bool{}
	load(t).eachUse(func(user string, _ *ast.Ident, o types.Object, owner string) {
		switch strings.TrimPrefix(owner, "store/module/") + "." + o.Name() {
		case "api/service.Loop":
			loops[user] = true
		case "deletion.ClockOf", "deletion.Deadline", "deletion.Horizon", "deletion.Paused", "deletion.Gated":
			asks[strings.Replace(user, "store/module/", "api/", 1)] = true
		}
	})
	for pkg := range loops {
		if !asks[pkg] && harmlessLoops[pkg] == "" {
			t.Errorf("%s has a loop: measure its deadlines with package deletion, or add it to harmlessLoops", pkg)
		}
	}
	for pkg := range harmlessLoops {
		if !loops[pkg] {
			t.Errorf("%s has no loop: remove it from harmlessLoops", pkg)
		}
	}
}
