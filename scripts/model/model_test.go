package model

import (
	"encoding/json"
	"encoding/xml"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"eucad/api/admin"
	"eucad/scripts/tier"
)

// A model is what a cloud should hold. Its lists are in the order of creation, not of the cloud's
// random IDs, so that a seed always makes the same choices.
type model struct {
	*cloud
	rand  *rand.Rand
	names int

	instances []*instance
	volumes   []*volume
	snapshots []*snapshot
	images    []*image
	objects   []*object

	crashNext *process // is killed right after the next call that starts work
}

type instance struct {
	id       string
	owner    *account
	restored bool // its volumes outlive it, because its owner may have asked for that after the backup
}

// A volume is always attached, so that it can be read.
type volume struct {
	id, device string
	instance   *instance
	content    disk
	encrypted  bool
}

type snapshot struct {
	id                string
	owner             *account
	content           disk
	encrypted, shared bool
	image             *image // that maps it
	byBackup          bool   // a later backup may delete it
}

type image struct {
	id        string
	owner     *account
	snapshots map[string]*snapshot // by device
	shared    bool
}

type object struct {
	owner *account
	key   string
	data  []byte
}

func bucketOf(a *account) string { return "/data-of-" + a.Name }

// TestBytes runs a random sequence of operations, and compares all content with a model after each.
func TestBytes(t *testing.T) {
	t.Parallel()
	seed := uint64(time.Now().UnixNano())
	if s := os.Getenv("EUCAD_SEED"); s != "" {
		var err error
		if seed, err = strconv.ParseUint(s, 10, 64); err != nil {
			t.Fatal("EUCAD_SEED:", err)
		}
	}
	t.Logf("EUCAD_SEED=%d", seed)
	m := &model{cloud: newCloud(t).withSecondPool().boot(), rand: rand.New(rand.NewPCG(seed, 0))}
	for _, a := range m.accounts() {
		a.call("s3", "PUT", bucketOf(a), nil)
	}
	for range tier.Size(1, 4, 15) {
		m.round()
	}
	m.wantCheckPasses()
	m.deleteEverything()
	m.removeKeptImageFiles()
	m.wantSpaceFree()
}

// round runs each step once, in a random order. A step that lacks what it works on waits for a
// later turn; if all of them do, another random step runs first.
func (m *model) round() {
	todo := slices.Clone(steps)
	m.rand.Shuffle(len(todo), func(i, j int) { todo[i], todo[j] = todo[j], todo[i] })
	for len(todo) > 0 {
		at := slices.IndexFunc(todo, m.run)
		if at >= 0 {
			todo = slices.Delete(todo, at, at+1)
		} else if s := steps[m.rand.IntN(len(steps))]; !s.slow {
			m.run(s)
		}
	}
}

// run runs a step and compares the cloud with the model, unless the step is not possible.
func (m *model) run(s step) bool {
	did := s.do(m)
	if did == "" {
		return false
	}
	m.t.Logf("%s: %s", s.name, did)
	m.compare()
	if did := m.trim(); did != "" {
		m.t.Logf("make room: %s", did)
		m.compare()
	}
	return true
}

// trim deletes something if there is much, which keeps comparisons quick.
func (m *model) trim() string {
	switch {
	case len(m.images) > 3:
		return m.deleteImage()
	case len(m.instances) > 3:
		return m.terminate()
	case len(m.volumes) > 6:
		return m.deleteVolume()
	case len(m.snapshots) > 10:
		return m.deleteSnapshot()
	}
	return ""
}

// compare reads everything through the public interfaces.
func (m *model) compare() {
	m.t.Helper()
	for _, v := range m.volumes {
		m.wantVolume(v.id, v.instance.id, v.content)
	}
	for _, s := range m.snapshots {
		s.owner.wantSnapshot(s.id, s.content)
	}
	for _, o := range m.objects {
		if err := compareBytes(o.owner.call("s3", "GET", bucketOf(o.owner)+"/"+o.key, nil), o.data); err != nil {
			m.t.Fatalf("object %s: %v", o.key, err)
		}
	}
	for _, a := range m.accounts() {
		var list struct {
			Keys []string `xml:"Contents>Key"`
		}
		m.must(xml.Unmarshal(a.call("s3", "GET", bucketOf(a), nil), &list))
		if want := filter(m.objects, func(o *object) bool { return o.owner == a }); len(list.Keys) != len(want) {
			m.t.Fatalf("%s has the objects %v, want %d", a.Name, list.Keys, len(want))
		}
		got := a.ec2("DescribeSnapshots", "Owner.1=self").Snapshots
		if want := filter(m.snapshots, func(s *snapshot) bool { return s.owner == a }); len(got) != len(want) {
			m.t.Fatalf("%s has the snapshots %v, want %d", a.Name, got, len(want))
		}
	}
}

// wantCheckPasses waits until a deep check has nothing to report but unused image files and disabled keys.
func (c *cloud) wantCheckPasses() {
	c.t.Helper()
	c.await("eucad check passes", func() error {
		var found []admin.Finding
		c.must(json.Unmarshal([]byte(c.eucad("check", "--deep", "--json")), &found))
		for _, f := range found {
			expected := strings.Contains(f.What, "image file") || strings.Contains(f.What, "is disabled, so clients") ||
				strings.Contains(f.Fix, "telemetry-chunks") // of a database that a restore has replaced
			if !f.OK || f.Note && !expected {
				c.resumeDeletions() // the note may be about garbage
				return fmt.Errorf("%+v", f)
			}
		}
		return nil
	})
}

func (m *model) deleteEverything() {
	for _, remove := range []func() string{m.deleteVolume, m.terminate, m.deleteImage, m.deleteSnapshot, m.deleteObject} {
		for remove() != "" {
		}
	}
	m.compare()
}

// removeKeptImageFiles removes the files of deleted images that a restore found before they were collected. It
// cannot tell them from those of newer images, and so keeps them as orphans.
func (m *model) removeKeptImageFiles() {
	isFile := func(id string) bool { // a file is listed by its hash, or under an image or snapshot that had it
		return len(m.files("front/images/"+id+".*")) > 0 || strings.HasPrefix(id, "ami-") || strings.HasPrefix(id, "snap-")
	}
	for {
		ids := strings.Fields(m.eucad("orphan", "list")) // removing an image also removes its snapshots
		n := slices.IndexFunc(ids, isFile)
		if n < 0 {
			return
		}
		m.t.Log(m.eucad("orphan", "remove", "--yes", ids[n]))
	}
}

// wantSpaceFree waits until no content is left on any disk.
func (c *cloud) wantSpaceFree() {
	c.t.Helper()
	c.resumeDeletions()
	wantNo := func(pattern string) {
		c.await("nothing matches "+pattern, func() error {
			if left := c.files(pattern); len(left) > 0 {
				return fmt.Errorf("%v", left)
			}
			return nil
		})
	}
	wantNo("head/volumes*/vol-*")
	wantNo("front/objects/blobs/*/*")
	wantNo("head/volumes*/bases/snap-*")
	// Image files are collected when they are an hour old, at each start and then hourly.
	c.front.stop(syscall.SIGKILL)
	for _, name := range c.files("front/images/*") {
		c.must(os.Chtimes(name, time.Time{}, time.Now().Add(-2*time.Hour)))
	}
	c.start(c.front)
	wantNo("front/images/?*.*")
	c.wantCheckPasses()
}

func (m *model) accounts() []*account { return []*account{m.admin, m.bob} }

func (m *model) other(a *account) *account {
	if a == m.admin {
		return m.bob
	}
	return m.admin
}

func (m *model) name() string {
	m.names++
	return "name-" + strconv.Itoa(m.names)
}

func (m *model) coin() bool { return m.rand.IntN(2) == 0 }

func filter[T any](all []*T, keep func(*T) bool) []*T {
	return slices.DeleteFunc(slices.Clone(all), func(v *T) bool { return !keep(v) })
}

func without[T any](all []*T, v *T) []*T { return filter(all, func(o *T) bool { return o != v }) }

// pick returns a random element, or nil.
func pick[T any](m *model, all []*T) *T {
	if len(all) == 0 {
		return nil
	}
	return all[m.rand.IntN(len(all))]
}
