package simtest

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	_ "modernc.org/sqlite"

	"eucad/hyper"
	netsim "eucad/net/sim"
	"eucad/roles/plan"
	"eucad/roles/sim"
	"eucad/scripts/tier"
	"eucad/store"
	"eucad/store/backup"
	"eucad/store/backup/backuptest"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/schema"
)

// A tpmModel is one instance, and what its TPM must hold. Of its four nodes, n0 has no TPMs.
type tpmModel struct {
	*frontEnd
	dir, id string
	want    string
	writes  int
}

func newTPMModel(t *testing.T, dir string) *tpmModel {
	o := options(dir, pool)
	o.Zones, o.Lossy = zones[:1], true
	m := &tpmModel{frontEnd: openFrontEnd(t, sim.New(o), 1), dir: dir}
	t.Cleanup(func() { m.must(m.cloud.Close()) })
	snapshot := all(regexp.MustCompile(`(snap-\w+)`), m.ec2("DescribeImages", "ImageId", m.image))[0]
	image := all(regexp.MustCompile(`(ami-\w+)`), m.ec2("RegisterImage", "Name", "tpm", "BootMode", "uefi",
		"TpmSupport", "v2.0", "BlockDeviceMapping.1.DeviceName", "/dev/sda1",
		"BlockDeviceMapping.1.Ebs.SnapshotId", snapshot))[0]
	launch := []string{"ImageId", image, "MinCount", "1", "MaxCount", "1", "InstanceType", "t3.nano"}
	for n := range 4 {
		row := sim.Node(fmt.Sprint("n", n), zones[0], cloud.Capacity{CPUs: 4, MemoryMiB: 8192, DiskGiB: 40},
			cloud.Overcommit{CPU: 1, Memory: 1, Disk: 1})
		row.Features &^= cloud.FeatureTPM.If(n == 0)
		_, err := m.cloud.AddHosts(t.Context(),
			sim.HostOptions{Node: row, Network: netsim.New(), Keep: filepath.Join(t.TempDir(), "plan")})
		if m.must(err); n > 0 {
			continue
		}
		if _, body := m.call(m.accounts[0], "RunInstances", launch...); !strings.Contains(body, "supports TPM") {
			t.Fatalf("a launch without a capable node: %s", body)
		}
	}
	m.id = all(instanceID, m.ec2("RunInstances", launch...))[0]
	return m
}

func (m *tpmModel) must(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatal(err)
	}
}

func (m *tpmModel) ec2(action string, args ...string) string {
	m.t.Helper()
	code, body := m.call(m.accounts[0], action, args...)
	if code != 200 {
		m.t.Fatalf("%s: %s", action, body)
	}
	time.Sleep(10 * time.Second)
	return body
}

func (m *tpmModel) instance() (i cloud.Instance) {
	m.read(func(ctx context.Context, rx store.Rx) (err error) {
		i, _, err = ec2.Instances.Find(ctx, rx, m.id)
		return err
	})
	return i
}

func (m *tpmModel) stored() (s ec2.TPM, err error) {
	err = m.cloud.Read(m.t.Context(), func(ctx context.Context, rx store.Rx) error {
		s, err = ec2.ReadTPM(ctx, rx, m.id)
		return err
	})
	return s, err
}

func (m *tpmModel) host() *sim.Host { return m.cloud.Host(m.instance().Node) }

func (m *tpmModel) guestWrites(h *sim.Host) {
	m.t.Helper()
	m.writes++
	if m.want = fmt.Sprint("secret ", m.writes); !h.Driver.WriteTPM(m.id, []byte(m.want)) {
		m.t.Fatalf("the guest does not run on %s", h.Name)
	}
}

func (m *tpmModel) setDrain(h *sim.Host, how cloud.Drain) {
	m.must(m.cloud.Write(m.t.Context(), func(ctx context.Context, tx store.Tx) error {
		n, _, err := ec2.Nodes.Find(ctx, tx, h.Name)
		n.Cordoned, n.Drain = how != "", how
		return errors.Join(err, ec2.Nodes.Put(ctx, tx, n))
	}))
}

func (m *tpmModel) awaitMove(from *sim.Host) {
	m.t.Helper()
	for range 60 {
		time.Sleep(5 * time.Second)
		if i := m.instance(); i.Node != from.Name && i.State == cloud.Running {
			return
		}
	}
	m.t.Fatalf("the instance has not left %s: %+v", from.Name, m.instance())
}

func (m *tpmModel) drain(h *sim.Host, how cloud.Drain) {
	m.setDrain(h, how)
	m.awaitMove(h)
	m.setDrain(h, "")
}

// check compares the guest's TPM and the stored one with the model.
func (m *tpmModel) check(after string) {
	m.t.Helper()
	time.Sleep(30 * time.Second)
	h := m.host()
	local, _ := h.Driver.TPM(m.id)
	if stored, err := m.stored(); string(local.Data) != m.want || string(stored.Data) != m.want || h.Name == "n0" {
		m.t.Fatalf("after %s, %s has %q and the store %q (%v), want %q", after, h.Name, local.Data, stored.Data, err, m.want)
	}
}

// tpmSteps each begin right after the guest on h has changed its TPM.
var tpmSteps = []struct {
	name string
	do   func(m *tpmModel, h *sim.Host)
}{
	{"a stop and start", func(m *tpmModel, _ *sim.Host) {
		m.ec2("StopInstances", "InstanceId", m.id, "Force", "true")
		m.ec2("StartInstances", "InstanceId", m.id)
	}},
	{"a reboot", func(m *tpmModel, _ *sim.Host) { m.ec2("RebootInstances", "InstanceId", m.id) }},
	{"a live migration", func(m *tpmModel, h *sim.Host) { m.drain(h, cloud.DrainLive) }},
	{"a restart on another node", func(m *tpmModel, h *sim.Host) { m.drain(h, cloud.DrainRestart) }},
	{"a change while the node's eucad is down", func(m *tpmModel, h *sim.Host) {
		m.must(h.Kill())
		m.guestWrites(h)
		h.Boot()
	}},
	{"a power failure while the front end is unreachable", func(m *tpmModel, h *sim.Host) {
		h.CutFrontEnd(true)
		m.guestWrites(h)
		m.must(errors.Join(h.Kill(), h.Driver.RebootHost()))
		h.Boot()
		time.Sleep(3 * time.Second)
		h.CutFrontEnd(false)
	}},
	{"a failover, and the return of the stale node", func(m *tpmModel, h *sim.Host) {
		time.Sleep(time.Second)
		h.CutFrontEnd(true)
		h.CutHead(true)
		for range 5 {
			h.Driver.WriteTPM(m.id, []byte("stale"))
		}
		m.awaitMove(h)
		stale, _ := h.Driver.TPM(m.id)
		for _, node := range []string{h.Name, m.host().Name} {
			reply, err := m.cloud.FrontEnd().Guests.SyncTPM(m.t.Context(), node, plan.TPMUpdate{ID: m.id, State: stale})
			if m.must(err); reply.Refused == "" {
				m.t.Errorf("a stale copy was accepted from %s", node)
			}
		}
		h.CutFrontEnd(false)
		h.CutHead(false)
	}},
	{"the restore of an older store", func(m *tpmModel, h *sim.Host) {
		path, err := backup.Make(m.t.Context(), m.dir, nil, time.Now())
		m.guestWrites(h)
		time.Sleep(time.Second)
		m.must(errors.Join(err, m.cloud.Stop()))
		_, err = backup.RestoreFrom(m.t.Context(), m.dir, path, backup.RestoreOptions{Rewind: true}, time.Now())
		m.must(errors.Join(err, backuptest.ConfirmRewind(m.t.Context(), m.cloud.StoreFile())))
		m.frontEnd = m.begin()
	}},
}

// A TPM holds what its guest wrote last, through operations and faults in a random order.
func TestTPMFollowsItsInstance(t *testing.T) {
	for seed := range tier.Size[uint64](1, 6, 40) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			dir := t.TempDir()
			synctest.Test(t, func(t *testing.T) {
				m := newTPMModel(t, dir)
				for _, n := range rand.New(rand.NewPCG(seed, 0)).Perm(2 * len(tpmSteps)) {
					step, h := tpmSteps[n%len(tpmSteps)], m.host()
					m.guestWrites(h)
					step.do(m, h)
					m.check(step.name)
				}
				m.ec2("TerminateInstances", "InstanceId", m.id)
				if s, err := m.stored(); !errors.Is(err, ec2.ErrTPMLost) {
					t.Errorf("the store keeps %q of a terminated instance (%v)", s.Data, err)
				}
				for _, h := range m.cloud.Hosts() {
					if s, _ := h.Driver.TPM(m.id); s.Data != nil {
						t.Errorf("%s keeps %q of a terminated instance", h.Name, s.Data)
					}
				}
			})
		})
	}
}

// A damaged state is reported, is repaired from the node's copy, and is never replaced by a blank one.
func TestDamagedTPM(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		m := newTPMModel(t, dir)
		h := m.host()
		m.guestWrites(h)
		for node, u := range map[string]plan.TPMUpdate{
			"n0":   {ID: m.id, Fetch: true},
			h.Name: {ID: m.id, State: hyper.TPMState{TPMVersion: hyper.TPMVersion{Generation: 99}}},
		} {
			reply, err := m.cloud.FrontEnd().Guests.SyncTPM(t.Context(), node, u)
			if reply.Refused == "" || reply.Key != nil {
				t.Errorf("%+v from %s was not refused (%v)", u, node, err)
			}
		}
		stopAndDamage := func() {
			m.ec2("StopInstances", "InstanceId", m.id)
			db, err := sql.Open("sqlite", m.cloud.StoreFile())
			m.must(err)
			_, err = db.Exec(`PRAGMA busy_timeout = 10000; UPDATE tpm SET data = substr(data, 2)`)
			m.must(errors.Join(err, db.Close()))
			if found, err := schema.Check(t.Context(), m.cloud.StoreFile()); len(found) != 1 ||
				!strings.Contains(found[0].Text, m.id+": the stored TPM") {
				t.Errorf("check found %v (%v)", found, err)
			}
		}
		stopAndDamage()
		m.ec2("StartInstances", "InstanceId", m.id)
		m.check("a start on the same node")

		stopAndDamage()
		m.must(h.Driver.Remove(t.Context(), m.id))
		m.ec2("StartInstances", "InstanceId", m.id)
		if i := m.instance(); i.State != cloud.Stopped || !strings.Contains(fmt.Sprint(i.ForOwner()), "TPM state is lost") {
			t.Errorf("without any copy the instance is %s: %v", i.State, i.Why())
		}
	})
}
