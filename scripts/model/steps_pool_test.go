package model

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"

	"eucad/api/admin"
)

// withSecondPool gives the head of a cloud that has not booted another directory.
func (c *cloud) withSecondPool() *cloud {
	c.head.args = append(c.head.args, "--volume-pool", c.secondPool())
	return c
}

func (c *cloud) firstPool() string  { return c.path("head/volumes") }
func (c *cloud) secondPool() string { return c.poolDir("head/volumes2") }

// poolDir returns a directory for a pool, which eucad does not create.
func (c *cloud) poolDir(name string) string {
	c.must(os.MkdirAll(c.path(name), 0o711))
	return c.path(name)
}

// otherPool returns the directory that does not have a volume.
func (c *cloud) otherPool(volume string) string {
	if len(c.files("head/volumes/"+volume)) > 0 {
		return c.secondPool()
	}
	return c.firstPool()
}

func (c *cloud) moves() []admin.VolumeMove {
	var z admin.ZoneMoves
	c.must(json.Unmarshal([]byte(c.eucad("pool", "status", "--json")), &z))
	return z.Moves
}

// awaitMoves calls meanwhile until no volume is moving.
func (c *cloud) awaitMoves(meanwhile func()) {
	c.t.Helper()
	c.await("the moves have ended", func() error {
		if meanwhile(); len(c.moves()) > 0 {
			return fmt.Errorf("%+v", c.moves())
		}
		return nil
	})
}

// pool runs eucad pool, once the front end reaches the head.
func (c *cloud) pool(args ...string) string {
	c.t.Helper()
	c.await("the pools are listed", func() error {
		var all []admin.Pool
		c.must(json.Unmarshal([]byte(c.eucad("pool", "list", "--json")), &all))
		if len(all) == 0 || slices.ContainsFunc(all, func(p admin.Pool) bool { return p.Unknown != "" }) {
			return fmt.Errorf("%+v", all)
		}
		return nil
	})
	return c.eucad(append([]string{"pool"}, args...)...)
}

func (c *cloud) wantOnlyIn(volume, pool string) {
	c.t.Helper()
	if got := c.files("head/volumes*/" + volume); !slices.Equal(got, []string{pool + "/" + volume}) {
		c.t.Fatalf("the copies of %s are %v, want one in %s", volume, got, pool)
	}
}

func (m *model) moveVolume() string {
	v := pick(m, m.volumes)
	if v == nil {
		return ""
	}
	to := m.otherPool(v.id)
	m.pool("move", "--no-wait", "--limit", "4M", "--to", to, v.id)
	m.write(v, nbdWrite)
	m.started()
	m.write(v, nbdWriteZeroes)
	m.write(v, nbdWrite)
	m.awaitMoves(func() {})
	m.wantOnlyIn(v.id, to)
	return "the move of " + v.id + " to " + to
}

// moveZone restores a backup from before the move.
func (m *model) moveZone() string {
	v := pick(m, m.volumes)
	if v == nil {
		return ""
	}
	m.wantCheckPasses() // and so deleted volumes are gone
	backup, to := m.backUpStore(), m.otherPool(v.id)
	m.pool("move", "--zone", zone, "--limit", "none", "--to", to)
	m.write(v, nbdWrite)
	m.restoreStore(backup, false)
	for _, v := range m.volumes {
		m.wantOnlyIn(v.id, to)
	}
	return "to " + to
}
