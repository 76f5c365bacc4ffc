package model

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"eucad/api/admin"
	"eucad/scripts/tier"
)

// unmount takes away the files that match a pattern, and leaves empty directories, as a disk does that is not mounted.
func (c *cloud) unmount(pattern string) (mount func()) {
	c.t.Helper()
	away, err := os.MkdirTemp(c.dir, "unmounted")
	c.must(err)
	paths := c.files(pattern)
	for n, path := range paths {
		info, err := os.Stat(path)
		c.must(errors.Join(err, os.Rename(path, fmt.Sprint(away, "/", n))))
		if info.IsDir() {
			c.must(os.Mkdir(path, 0o755))
		}
	}
	return func() {
		for n, path := range paths {
			c.must(errors.Join(os.RemoveAll(path), os.Rename(fmt.Sprint(away, "/", n), path)))
		}
	}
}

// wantStartRefused fails the test unless the front end exits with a message that has these parts.
func (c *cloud) wantStartRefused(parts ...string) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), waitMax)
	defer cancel()
	go func() {
		defer cancel()
		for ctx.Err() == nil && admin.NewClient(c.front.dir).Call(ctx, "GET", "/accounts", new(any)) != nil {
			time.Sleep(50 * time.Millisecond)
		}
	}()
	cmd := exec.CommandContext(ctx, c.binary, tier.LastOptions([]string{"--dir", c.front.dir}, c.front.args)...)
	cmd.Env = append(os.Environ(), c.front.env...)
	out, err := cmd.CombinedOutput()
	if err == nil || ctx.Err() != nil {
		c.t.Fatalf("the front end starts, and should refuse with %q:\n%s", parts, out)
	}
	c.wantParts(string(out), parts...)
}

// wantCommandRefused fails the test unless a command fails with a message that has these parts.
func (c *cloud) wantCommandRefused(command string, parts ...string) {
	c.t.Helper()
	out, err := c.try(strings.Fields(command)...)
	if err == nil {
		c.t.Fatalf("eucad %s succeeds, and should refuse with %q:\n%s", command, parts, out)
	}
	c.wantParts(err.Error(), parts...)
}

// wantStorageRefused unmounts storage of the stopped front end for a start, a check and a backup.
func (c *cloud) wantStorageRefused(pattern, what string) {
	c.t.Helper()
	mount := c.unmount(pattern)
	parts := []string{what, "is missing or empty", "mount the right disk", "eucad storage accept"}
	c.wantStartRefused(parts...)
	c.wantCommandRefused("check", parts...)
	c.wantCommandRefused("backup --all --to "+c.path("backups"), parts...)
	mount()
}

func (c *cloud) volumeStatus(a *account, id string) string {
	c.t.Helper()
	return a.field("DescribeVolumeStatus", "volumeStatus/status", "VolumeId.1="+id)
}

func (c *cloud) awaitVolumeStatus(a *account, id, want string) {
	c.t.Helper()
	a.awaitState(id, want, func() string { return c.volumeStatus(a, id) })
}

// wantPoolRefused waits until the front end has seen the head's pool, and expects that nothing relies on it.
func (c *cloud) wantPoolRefused(a *account, volume string) {
	c.t.Helper()
	c.await(volume+" is impaired", func() error {
		if made := c.files("head/volumes*/vol-*/data"); len(made) > 0 {
			c.t.Fatalf("volumes were created in the empty directory: %v", made)
		}
		if status := c.volumeStatus(a, volume); status != "impaired" {
			return errors.New(status)
		}
		return nil
	})
	c.wantCommandRefused("check", "the volume pool of zone "+zone+" is missing or empty",
		"eucad storage accept volumes "+zone)
}

func (m *model) unmountObjects() string { return m.unmountOnFrontEnd("front/objects") }
func (m *model) unmountIndex() string   { return m.unmountOnFrontEnd("front/objects/index.db*") }

func (m *model) unmountOnFrontEnd(pattern string) string {
	if len(m.objects) == 0 {
		return ""
	}
	m.front.stop(syscall.SIGKILL)
	m.wantStorageRefused(pattern, "the object index")
	m.start(m.front)
	return pattern
}

// unmountVolumes starts the head without its pool. A volume that is requested meanwhile must not land in the empty
// directory, where the mount would hide it.
func (m *model) unmountVolumes() string {
	v := pick(m, m.volumes)
	if v == nil {
		return ""
	}
	a := v.instance.owner
	m.wantCheckPasses() // and so deleted volumes are gone
	m.head.stop(syscall.SIGKILL)
	mount, mountSecond := m.unmount("head/volumes"), m.unmount("head/volumes2")
	m.start(m.head)
	waiting := a.ec2("CreateVolume", "AvailabilityZone="+zone, "Size=1").VolumeID
	m.wantPoolRefused(a, v.id)
	m.head.stop(syscall.SIGKILL)
	mount()
	mountSecond()
	m.start(m.head)
	a.awaitVolume(waiting, "available")
	for _, v := range m.volumes {
		m.awaitVolumeStatus(v.instance.owner, v.id, "ok")
	}
	m.wantCheckPasses()
	a.ec2("DeleteVolume", "VolumeId="+waiting)
	return "head/volumes"
}
