package pxe

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"eucad/api/admin"
	"eucad/roles/command/deploy"
	"eucad/store/base/file"
)

// A Machine is one that has booted from the network, or may.
type Machine struct {
	MAC     string     `json:"mac"`
	State   State      `json:"state"`
	Since   time.Time  `json:"since"`
	Name    string     `json:"name,omitempty"`
	Zone    string     `json:"zone,omitempty"`    // "": that of the server
	Address netip.Addr `json:"address,omitzero"`  // if we gave it one
	Problem string     `json:"problem,omitempty"` // why its last installation stopped
	Listed  bool       `json:"listed,omitempty"`  // in --machines, so its approval ends when its line is removed
}

// A State is how far a Machine is.
type State string

// The states, in their order.
const (
	Waiting    State = "waiting" // for an operator: nothing is done to it
	Approved   State = "approved"
	Installing State = "installing"
	Installed  State = "installed" // it has had its token, and boots from its disk
)

// A Register is the directory of a front end, as far as it keeps machines. Several processes may use it at once.
type Register string

// change has f change the machines.
func (r Register) change(ctx context.Context, f func([]Machine) ([]Machine, error)) error {
	path := filepath.Join(string(r), "pxe.json")
	lock, err := file.Lock(ctx, path+".lock", func() {})
	if err != nil {
		return err
	}
	defer lock.Close()
	var was []Machine
	b, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(b, &was)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // who has forgotten what is installed would erase it
		return fmt.Errorf("read %s: %w", path, err)
	}
	all, err := f(slices.Clone(was))
	if err != nil || slices.Equal(all, was) {
		return err
	}
	b, _ = json.MarshalIndent(all, "", " ") // of texts
	return file.Write(path, b)
}

// List returns all machines.
func (r Register) List(ctx context.Context) (list []Machine, err error) {
	err = r.change(ctx, func(all []Machine) ([]Machine, error) {
		list = all
		return all, nil
	})
	return list, err
}

const (
	waitingMost = 1000      // machines, for anybody on the network can make up MACs
	waitingTime = time.Hour // after which one is forgotten, with its address
)

// with has f change the machine with a MAC, which is Waiting if it is new, and returns it.
func (r Register) with(ctx context.Context, mac string, f func(*Machine, []Machine) error) (m Machine, err error) {
	parsed, err := net.ParseMAC(mac)
	if err != nil {
		return m, fmt.Errorf("%.40q is not a MAC address such as 52:54:00:12:34:56", mac)
	}
	mac = parsed.String()
	err = r.change(ctx, func(all []Machine) ([]Machine, error) {
		all, found := findOrAdd(all, mac)
		err := f(found, all)
		m = *found
		if len(slices.DeleteFunc(slices.Clone(all), func(o Machine) bool { return o.State != Waiting })) > waitingMost {
			return nil, fmt.Errorf("%d machines are already waiting for approval", waitingMost)
		}
		return all, err
	})
	return m, err
}

// findOrAdd returns the machine with a MAC, which is Waiting if it is new. It drops those that have waited too long.
func findOrAdd(all []Machine, mac string) ([]Machine, *Machine) {
	all = slices.DeleteFunc(all, func(o Machine) bool { return o.State == Waiting && time.Since(o.Since) > waitingTime })
	at := slices.IndexFunc(all, func(o Machine) bool { return o.MAC == mac })
	if at < 0 {
		at, all = len(all), append(all, Machine{MAC: mac})
		all[at].move(Waiting)
	}
	return all, &all[at]
}

func (m *Machine) move(to State) { m.State, m.Since = to, time.Now().UTC().Truncate(time.Second) }

// Approve lets a machine be installed, which erases its first disk, as the node of a name that the cloud c
// does not have. One that is installed stays so, unless it shall be again.
func (r Register) Approve(ctx context.Context, c admin.Cloud, want Machine, again bool) (Machine, error) {
	return r.with(ctx, want.MAC, func(m *Machine, all []Machine) error { return m.approve(c, all, want, again) })
}

func (m *Machine) approve(c admin.Cloud, all []Machine, want Machine, again bool) error {
	name := cmp.Or(want.Name, m.Name, "node-"+strings.ReplaceAll(m.MAC, ":", "")[6:])
	switch {
	case !again && (m.State == Installed || m.State == Installing):
		return nil
	case inCloud(c, m.Name):
		return fmt.Errorf("%s is already in the cloud as %s; first run: eucad node remove %[2]s", m.MAC, m.Name)
	case inCloud(c, name) || name != m.Name && slices.ContainsFunc(all, func(o Machine) bool { return o.Name == name }):
		return fmt.Errorf("cannot name %s: another host has the name %s", m.MAC, name)
	case !deploy.HostName.MatchString(name) || strings.Contains(name, "."):
		return fmt.Errorf("%q is not a valid host name: use letters, digits and dashes", name)
	}
	if want.Zone != "" {
		if _, err := (&deploy.Target{Zone: want.Zone}).Ways(c, ""); err != nil {
			return err
		}
	}
	m.Name, m.Zone = name, want.Zone
	m.move(Approved)
	return nil
}

func inCloud(c admin.Cloud, name string) bool {
	return name == c.FrontEnd || slices.ContainsFunc(c.Hosts, func(h admin.Host) bool { return h.Name == name })
}

// sameAs notes the other cards of a machine that is installed: its firmware tries these next, and they must
// not look like machines that are new.
func (r Register) sameAs(ctx context.Context, m Machine, cards []string) {
	const most = 32
	for _, mac := range cards[:min(len(cards), most)] {
		_, _ = r.with(ctx, mac, func(card *Machine, _ []Machine) error { // or it is none
			if card.State == Waiting {
				*card = Machine{MAC: card.MAC, State: m.State, Since: m.Since, Name: m.Name}
			}
			return nil
		})
	}
}
