package place

import (
	"strings"
	"unique"

	"eucad/store/cloud"
)

// A kind is what a node is but for its room. Nodes of a kind are judged alike,
// and there are few kinds: a thousand nodes cost a thousand comparisons of a
// pointer, not of their texts.
type kind struct {
	zone, arch, hypervisor string
	aliases                string // of the zone, separated by spaces so that a kind stays comparable
	onlyParavirtual        bool
	cordoned, lost         bool
	workstation, open      bool
	features               cloud.Features
}

func kindOf(n *cloud.Node) kind {
	return kind{n.Zone, n.Arch, n.Hypervisor(), strings.Join(n.Aliases, " "), n.Kind == cloud.XenPV, n.Cordoned, n.Lost,
		n.IsWorkstation(), n.Lending.State == cloud.LendingOpen, n.Features}
}

func (k *kind) hasAlias(zone string) bool {
	for alias := range strings.FieldsSeq(k.aliases) {
		if alias == zone {
			return true
		}
	}
	return false
}

// A verdict says whether a node may have an instance, and if not, why.
type verdict uint8

const (
	fits verdict = iota
	tooSmall
	isCordoned
	isLost
	otherArch
	otherHypervisor
	onlyParavirtual
	lacksFeature
	otherZone
	fenced
	otherNode
	noSlot
	otherTenancy
	onlySpot
	notLending
	noDevices
	incompatible
	partialUnit
	verdicts
)

// judge checks everything that no policy may overrule.
func (n *Need) judge(c *Candidate) verdict {
	if n.Node != "" && n.Node != c.Node.Name {
		return otherNode
	}
	if v := n.judgeKind(c.kind.Value()); v != fits {
		return v
	}
	return n.judgeSelf(c)
}

func (n *Need) judgeKind(k kind) verdict {
	switch {
	case n.Zone != "" && n.Zone != k.zone && !k.hasAlias(n.Zone):
		return otherZone
	case n.Arch != "" && n.Arch != k.arch:
		return otherArch
	case n.Hypervisor != "" && n.Hypervisor != k.hypervisor, n.Paravirtual && k.hypervisor != cloud.Xen:
		return otherHypervisor
	case k.onlyParavirtual && !n.Paravirtual:
		return onlyParavirtual
	case k.cordoned:
		return isCordoned
	case k.lost:
		return isLost
	case n.Features&^k.features != 0:
		return lacksFeature
	case k.workstation && !n.Spot:
		return onlySpot
	case k.workstation && !k.open:
		return notLending
	}
	return fits
}

// judgeSelf judges what may differ between nodes of a kind.
func (n *Need) judgeSelf(c *Candidate) verdict {
	if d := &c.Node.Dedication; (c.dedicated() || n.Tenancy.Host) &&
		!d.Accepts(n.Account, n.Type, &n.Tenancy, n.Node != "", &c.Use) {
		return otherTenancy
	}
	if c.dedicated() && n.Zone != "" && n.Zone != c.Node.HomeZone() {
		return otherTenancy
	}
	if n.fence.bars(c.Node.Name) {
		return fenced
	}
	if n.Slots != nil && n.Slots[c.Node.Name] <= 0 {
		return noSlot
	}
	if n.Compatible != nil && n.Compatible.obstacle(c) != "" {
		return incompatible
	}
	if c.hasUnits && n.Type != "" && !c.Node.Units.Fit(n.Type, n.CPUs, n.MemoryMiB) {
		return partialUnit
	}
	if n.Devices.Count > 0 {
		if v := n.judgeDevices(c); v != fits {
			return v
		}
	}
	return n.judgeRoom(c)
}

func (n *Need) judgeRoom(c *Candidate) verdict {
	if f := n.room(c); n.CPUs > f.CPUs || n.MemoryMiB > f.MemoryMiB || n.DiskGiB > f.DiskGiB {
		return tooSmall
	}
	return fits
}

// A judge says the same as Need.judge, for one pass over a fleet: it remembers
// what it said of kinds.
type judge struct {
	need  *Need
	said  []saying
	plain bool // the need asks nothing of an ordinary node but room
}

type saying struct {
	kind    unique.Handle[kind]
	verdict verdict
}

func newJudge(n *Need) judge {
	plain := !n.Tenancy.Host && n.fence == nil && n.Slots == nil && n.Compatible == nil && n.Devices.Count == 0
	return judge{n, make([]saying, 0, 8), plain}
}

func (j *judge) of(c *Candidate) verdict {
	if j.need.Node != "" { // of all but one it is said without a look at their kind
		return j.need.judge(c)
	}
	for i := range j.said {
		if s := &j.said[i]; s.kind == c.kind {
			if s.verdict != fits {
				return s.verdict
			}
			if j.plain && !c.isDedicated && !c.hasUnits {
				return j.need.judgeRoom(c)
			}
			return j.need.judgeSelf(c)
		}
	}
	j.said = append(j.said, saying{c.kind, j.need.judgeKind(c.kind.Value())})
	return j.need.judge(c)
}
