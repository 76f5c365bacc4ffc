package pxe

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"
	"sync"

	"eucad/api/admin"
	"eucad/store/base/textfile"
)

// An entry is one line of the --machines file.
type entry struct {
	at              textfile.Position
	mac, name, zone string
}

// parseMachines reads lines of MAC NAME [ZONE].
func parseMachines(f textfile.File) (entries []entry, warnings []error, _ error) {
	for _, line := range f.Lines() {
		words, err := line.Fields()
		if err != nil {
			return nil, nil, err
		}
		if len(words) != 2 && len(words) != 3 {
			return nil, nil, line.Errorf("expected MAC NAME [ZONE], separated by spaces")
		}
		mac, err := net.ParseMAC(words[0])
		if err != nil {
			return nil, nil, line.Errorf("%.40q is not a MAC address such as 52:54:00:12:34:56", words[0])
		}
		e := entry{line.Position, mac.String(), words[1], strings.Join(words[2:], "")}
		i := slices.IndexFunc(entries, func(o entry) bool { return o.mac == e.mac || strings.EqualFold(o.name, e.name) })
		switch {
		case i < 0:
			entries = append(entries, e)
		case entries[i].same(e):
			warnings = append(warnings, line.Errorf("repeats line %d", entries[i].at.Line))
		case entries[i].mac == e.mac:
			return nil, nil, line.Errorf("%s is listed twice, first on line %d", e.mac, entries[i].at.Line)
		default:
			return nil, nil, line.Errorf("the name %s is used twice, first on line %d", e.name, entries[i].at.Line)
		}
	}
	return entries, warnings, nil
}

func (e entry) same(o entry) bool { return e.mac == o.mac && e.name == o.name && e.zone == o.zone }

// withdraw returns an approved or half-installed machine to Waiting, and frees its name.
func (m *Machine) withdraw() bool {
	if m.State != Approved && m.State != Installing {
		return false
	}
	m.Name, m.Zone, m.Problem = "", "", ""
	m.move(Waiting)
	return true
}

// Withdraw revokes the approval of a machine.
func (r Register) Withdraw(ctx context.Context, mac string) (Machine, error) {
	return r.with(ctx, mac, func(m *Machine, _ []Machine) error {
		if !m.withdraw() {
			return fmt.Errorf("%s has no approval to withdraw: it is %s", m.MAC, m.State)
		}
		return nil
	})
}

// follow makes the approvals match the entries of the file: all of them, or on an error none. An entry that
// is also in applied is not approved again, so that editing another line does not undo a Withdraw.
func (r Register) follow(ctx context.Context, c admin.Cloud, entries, applied []entry) (warnings []error, err error) {
	err = r.change(ctx, func(all []Machine) ([]Machine, error) {
		for i := range all {
			m := &all[i]
			at := slices.IndexFunc(entries, func(e entry) bool { return e.mac == m.MAC })
			switch {
			case at < 0 && m.Listed:
				if m.Listed = false; m.withdraw() {
					warnings = append(warnings, fmt.Errorf("%s is no longer in --machines; its approval is withdrawn", m.MAC))
				}
			case at < 0 && m.State == Approved:
				warnings = append(warnings, fmt.Errorf("%s is approved but not in --machines; to keep its disk, run: "+
					"eucad node approve --withdraw %[1]s", m.MAC))
			case at >= 0 && m.State == Approved && m.Name != entries[at].name && !inCloud(c, m.Name) &&
				!slices.ContainsFunc(applied, entries[at].same):
				m.Name = "" // another line may take it
			}
		}
		for _, e := range entries {
			if slices.ContainsFunc(applied, e.same) {
				continue
			}
			var m *Machine
			all, m = findOrAdd(all, e.mac)
			if err := m.approve(c, all, Machine{Name: e.name, Zone: e.zone}, false); err != nil {
				return nil, e.at.Errorf("%w", err)
			}
			if m.Listed = true; m.Name != e.name {
				warnings = append(warnings, e.at.Errorf("no effect: %s is already %s as %s", m.MAC, m.State, m.Name))
			}
		}
		return all, nil
	})
	return warnings, err
}

// A machineList is the --machines file as it was last applied.
type machineList struct {
	mu      sync.Mutex
	read    bool
	text    string
	applied []entry
}

// followMachines applies the --machines file if it has changed. No file counts as an empty one.
func (s *server) followMachines(ctx context.Context) (err error) {
	l := &s.list
	l.mu.Lock()
	defer l.mu.Unlock()
	var f textfile.File
	switch {
	case l.read && s.machinesArePiped():
		return nil
	case s.Machines != "":
		if f, err = textfile.Read(s.Machines); err != nil {
			return err
		}
	}
	if l.read && f.Text == l.text {
		return nil
	}
	entries, repeated, err := parseMachines(f)
	if err != nil {
		return err
	}
	var c admin.Cloud
	if err := s.api.Call(ctx, "GET", "/cloud", &c); err != nil {
		return err
	}
	warnings, err := s.register.follow(ctx, c, entries, l.applied)
	if err != nil {
		return err
	}
	for _, w := range append(repeated, warnings...) {
		slog.Warn(w.Error())
	}
	l.read, l.text, l.applied = true, f.Text, entries
	return nil
}

// machinesArePiped reports whether --machines can be read only once.
func (s *server) machinesArePiped() bool {
	info, err := os.Stat(s.Machines)
	return err == nil && !info.Mode().IsRegular()
}
