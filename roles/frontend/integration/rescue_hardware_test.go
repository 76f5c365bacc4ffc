package integration

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"eucad/hyper"
	hypersim "eucad/hyper/sim"
	netsim "eucad/net/sim"
	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// hardware is a simulated hypervisor that has UEFI variables, and cannot attach vol-broken.
type hardware struct {
	hyper.Driver

	mu      sync.Mutex
	nvram   []byte
	started hyper.Machine // as it was first applied or received
}

func (h *hardware) note(m hyper.Machine) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.started.ID == "" {
		h.started, h.nvram = m, m.NVRAM
	}
}

func (h *hardware) Apply(ctx context.Context, m hyper.Machine) error {
	h.note(m)
	all := len(m.Disks)
	m.Disks = slices.DeleteFunc(slices.Clone(m.Disks), func(d hyper.Disk) bool { return d.ID == "vol-broken" })
	if err := h.Driver.Apply(ctx, m); err != nil || len(m.Disks) == all {
		return err
	}
	partial := &hyper.DeviceError{Err: errors.New("vol-broken cannot be attached")}
	for _, d := range m.Disks {
		partial.Disks = append(partial.Disks, d.ID)
	}
	return partial
}

func (h *hardware) Receive(ctx context.Context, m hyper.Machine, r io.Reader) error {
	h.note(m)
	return h.Driver.Receive(ctx, m, r)
}

func (h *hardware) NVRAM(string) ([]byte, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.nvram, nil
}

// guestWrites changes the UEFI variables, and returns the machine as it was started.
func (h *hardware) guestWrites(variables string) hyper.Machine {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.nvram = []byte(variables)
	return h.started
}

// addHardware adds a node that has these machine types.
func (s *rescueSite) addHardware(name string, machineTypes ...string) *hardware {
	s.t.Helper()
	h := &hardware{}
	row := sim.Node(name, zone, cloud.Capacity{CPUs: 2, MemoryMiB: 2048, DiskGiB: 100},
		cloud.Overcommit{CPU: 1, Memory: 1, Disk: 1})
	row.MachineTypes = machineTypes
	hosts, err := s.cloud.AddHosts(s.t.Context(), sim.HostOptions{Node: row, Network: netsim.New(),
		Guard: func(d *hypersim.Driver) hyper.Driver { h.Driver = d; return h }})
	if err != nil {
		s.t.Fatal(err)
	}
	s.hosts[name] = hosts[0]
	s.sleep(time.Second)
	return h
}

func TestGuestStartsWithTheZonesMachineType(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newRescueSite(t)
		newer := s.addHardware("n1", "pc-q35-10.0", "pc-q35-7.2", "pc-q35-7.1")
		s.addHardware("n2", "pc-q35-7.2", "pc-q35-7.1")
		s.launch(1, "n1", cloud.PoolNetwork, nil)
		if got := newer.guestWrites("").MachineType; got != "pc-q35-7.2" {
			t.Errorf("machine type = %q, want pc-q35-7.2", got)
		}
	})
}

func TestUEFIVariablesFollowTheInstance(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newRescueSite(t)
		n1 := s.addHardware("n1")
		id := s.launch(1, "n1", cloud.PoolNetwork, func(i *cloud.Instance) { i.UEFI = true })
		s.sleep(2 * time.Minute)
		arrives := func(name, how, want, next string, leave func()) {
			t.Helper()
			to := s.addHardware(name)
			leave()
			s.settled(id, name, 10*time.Minute)
			if got := to.guestWrites(next).NVRAM; string(got) != want {
				t.Errorf("after %s the variables are %q, want %q", how, got, want)
			}
			s.sleep(6 * time.Minute) // a routine report
		}
		arrives("n2", "a stop and start", "just before the stop", "second", func() {
			n1.guestWrites("just before the stop")
			s.drain("n1", cloud.DrainRestart)
		})
		arrives("n3", "a live migration", "second", "third", func() { s.drain("n2", cloud.DrainLive) })
		arrives("n4", "the loss of its node", "third", "fourth", func() { s.lose("n3") })
	})
}

func TestBrokenVolumeBlocksNoOther(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newRescueSite(t)
		s.addHardware("n1")
		id := s.launch(1, "n1", cloud.PoolNetwork, nil)
		for _, name := range []string{"broken", "good"} {
			s.write(func(ctx context.Context, tx store.Tx) error {
				i, _, err := ec2.Instances.Find(ctx, tx, id)
				v := cloud.Volume{ID: "vol-" + name, AccountID: "a", State: cloud.VolumeAvailable, SizeGiB: 1, Zone: zone,
					Pool: cloud.PoolNetwork}
				return errors.Join(err, ec2.AttachVolume(ctx, tx, &i, &v, "/dev/"+name, cloud.MaxVolumes))
			})
		}
		s.sleep(time.Minute)
		s.read(func(ctx context.Context, rx store.Rx) error {
			all, err := ec2.VolumesOfInstance(ctx, rx, id)
			for _, v := range all {
				if attaching := v.Attachment == cloud.Attaching; attaching != (v.ID == "vol-broken") {
					t.Errorf("%s is %q", v.ID, v.Attachment)
				}
			}
			if len(all) != 3 {
				t.Errorf("the instance has %d volumes, want 3", len(all))
			}
			return err
		})
	})
}
