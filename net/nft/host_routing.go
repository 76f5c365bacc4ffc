package nft

import (
	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"
)

// A RoutingGuard keeps a host that forwards its guests' packets from routing between its own networks. The zero value
// drops nothing.
type RoutingGuard struct {
	IPv4, IPv6 GuardedFamily

	// Bridges are the guarded ones. All others are exempt, so that Docker works if it starts while eucad is stopped.
	Bridges []string
}

// A GuardedFamily is the part of a RoutingGuard for one IP version.
type GuardedFamily struct {
	Drop   bool
	Except []string // devices whose incoming packets the host routes anyway
}

const (
	chainRouting = "host-routing"
	setBridges   = "bridges"
)

// NFT_META_IIFKIND and NFT_META_OIFKIND of linux/netfilter/nf_tables.h.
var (
	iifkind = meta("meta iifkind", 26, 4)
	oifkind = meta("meta oifkind", 27, 4)
)

// addRoutingGuard adds the guard to out, and returns the rules of the forward chain that call it.
func addRoutingGuard(out *Ruleset, h Host) []Rule {
	g := h.Routing
	if !g.IPv4.Drop && !g.IPv6.Drop {
		return nil
	}
	bridges := Set{Name: setBridges, Key: nftables.TypeIFName}
	rules := []Rule{
		rule(ifname(iifkind, expr.CmpOpEq, "bridge"), notIn(setBridges, iifname), accept),
		rule(ifname(oifkind, expr.CmpOpEq, "bridge"), notIn(setBridges, oifname), accept),
	}
	for _, name := range g.Bridges {
		bridges.Elements = append(bridges.Elements, Element{Key: pad(name, unix.IFNAMSIZ)})
		rules = append(rules, rule(from(name), to(name), accept)) // br_netfilter sends switched frames here too
	}
	rules = append(rules, g.IPv4.rules(part{"meta nfproto ipv4", v4.exprs})...)
	rules = append(rules, g.IPv6.rules(v6)...)
	out.Sets = append(out.Sets, bridges)
	out.Chains = append(out.Chains, Chain{Name: chainRouting, Rules: rules})
	return []Rule{rule(notFrom(h.Devices), notTo(h.Devices), jump(chainRouting))}
}

func (g GuardedFamily) rules(family part) (rules []Rule) {
	if !g.Drop {
		return nil
	}
	for _, name := range g.Except {
		rules = append(rules, rule(family, from(name), accept))
	}
	return append(rules, rule(family, drop))
}

// HasRoutingGuard reports whether the calling thread's namespace has the rules of a RoutingGuard.
func HasRoutingGuard() bool {
	table := &nftables.Table{Name: tableName, Family: nftables.TableFamilyINet}
	rules, err := new(nftables.Conn).GetRules(table, &nftables.Chain{Name: chainRouting})
	return err == nil && len(rules) > 0
}
