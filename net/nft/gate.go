package nft

import (
	"errors"
	"net/netip"
	"time"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"
)

// A Gate drops the host's ARP and NDP answers for guests' addresses, unless a set element with a timeout is there.
// The kernel's proxy entries outlive eucad, and the element does not.
//
// It is the tables arp eucad and ip6 eucad. It uses the connection of its Table, so the same goroutine must use both.
type Gate struct{ arp, ip6 *Table }

// Gated says which answers a Gate holds back.
type Gated struct {
	Device     string
	IPv4, IPv6 netip.Prefix // of guests; zero for none
	Own        []netip.Addr // the host's own addresses, for which it always answers
}

const (
	setOpen = "open"
	arpOut  = 1 // NF_ARP_OUT
)

var ndpTarget = payload("icmpv6 taddr", expr.PayloadBaseTransportHeader, 8, 16)

// Gate returns the Gate in the namespace of t. The Watcher of t does not report its changes.
func (t *Table) Gate() Gate {
	of := func(family nftables.TableFamily) *Table {
		return &Table{conn: t.conn, table: &nftables.Table{Name: tableName, Family: family}}
	}
	return Gate{arp: of(nftables.TableFamilyARP), ip6: of(nftables.TableFamilyIPv6)}
}

// Open replaces the tables in one step, so that answers pass for d from now on. With d <= 0 none do.
func (g Gate) Open(what Gated, d time.Duration) error {
	const (
		arpReply      = 2   // RFC 826
		advertisement = 136 // RFC 4861, section 4.4
	)
	operation := payload("arp operation", expr.PayloadBaseNetworkHeader, 6, 2)
	g.arp.putGate(nftables.ChainHookRef(arpOut), what, d, what.IPv4, arpIP,
		is(operation, expr.CmpOpEq, []byte{0, arpReply}, "reply"))
	if what.IPv6.IsValid() {
		g.ip6.putGate(nftables.ChainHookOutput, what, d, what.IPv6, ndpTarget, protocol(unix.IPPROTO_ICMPV6),
			is(icmpKind, expr.CmpOpEq, []byte{advertisement, 0}, "nd-neighbor-advert"))
	}
	return g.arp.flush()
}

// putGate queues the table of one family. answer matches an answer, and addr is the address that it is for.
func (t *Table) putGate(hook *nftables.ChainHook, what Gated, d time.Duration, guests netip.Prefix, addr field,
	answer ...part) {
	rules := []Rule{rule(notTo(what.Device), accept), rule(in(setOpen, oifname), accept)}
	if guests.IsValid() {
		for _, a := range what.Own {
			if guests.Contains(a) {
				rules = append(rules, rule(append(answer, is(addr, expr.CmpOpEq, a.AsSlice(), a.String()), accept)...))
			}
		}
		rules = append(rules, rule(append(answer, within(addr, guests), drop)...))
	}
	want := &Ruleset{Sets: []Set{openSet},
		Chains: []Chain{{Name: "gate", Hook: &Hook{nftables.ChainTypeFilter, hook, 0, false}, Rules: rules}}}
	t.conn.AddTable(t.table) // so that there is one to delete
	t.conn.DelTable(t.table)
	t.conn.AddTable(t.table)
	b := batch{t}
	b.change(&Ruleset{}, want)
	if d >= time.Millisecond { // the kernel takes a timeout of 0 for none
		open := nftables.SetElement{Key: []byte(pad(what.Device, unix.IFNAMSIZ)), Timeout: d}
		_ = t.conn.SetAddElements(b.set(&openSet), []nftables.SetElement{open}) // as in addSet
	}
}

var openSet = Set{Name: setOpen, Key: nftables.TypeIFName, Timeout: true}

// Left returns for how long the gate stays open, and whether the kernel has one at all.
func (g Gate) Left() (d time.Duration, exists bool) {
	all, err := g.arp.conn.GetSetElements(batch{g.arp}.set(&openSet))
	if len(all) > 0 {
		d = all[0].Expires
	}
	return d, err == nil
}

// Remove deletes the tables, so that all answers pass.
func (g Gate) Remove() error {
	var errs []error
	for _, t := range []*Table{g.arp, g.ip6} {
		if t.there() {
			errs = append(errs, t.Delete())
		}
	}
	return errors.Join(errs...)
}
