package model

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/age"
)

// A release's full backup alone brings back every byte, after the front end's disk and the volume pool are lost.
func TestReleasedFullBackup(t *testing.T) {
	t.Parallel()
	for _, r := range releases {
		if r.fullBackups {
			t.Run(r.commit, func(t *testing.T) { testFullBackup(t, r) })
		}
	}
}

func testFullBackup(t *testing.T, r release) {
	t.Parallel()
	c, m := unpackRelease(t, r)
	c.rewritePacks(c.dir, encryptPack)
	c.must(os.RemoveAll(c.path("head/volumes")))
	out := c.restoreCloud("--take-over", "--key", c.loseFrontEnd(), c.files("backup/full/*.backup")[0])
	if strings.Contains(out, "MISSING") {
		t.Errorf("restore:\n%s", out)
	}
	c.rejoin()
	c.wantPoolRefused(c.account("admin"), m.Root)
	c.eucad("storage", "accept", "volumes", "--yes", zone)
	c.signAs(m)
	for id := range m.Volumes {
		c.awaitVolumeStatus(c.admin, id, "ok")
	}
	var rows []string
	for _, leaf := range m.Rows["DescribeVolumes"] {
		if !strings.Contains(leaf, "/snapshotId=") { // that is now the backup's snapshot
			rows = append(rows, leaf)
		}
	}
	m.Rows["DescribeVolumes"] = rows
	forgetDeleteOnTermination(m)
	c.verifyRelease(r, m)
}

// rewritePacks converts the packs of the fixture in dir. The archive has them decrypted, or they would not compress.
func (c *cloud) rewritePacks(dir string, convert func([]byte, *age.X25519Identity) ([]byte, error)) {
	packs, err := filepath.Glob(filepath.Join(dir, "backup/full/packs/*/*"))
	c.must(err)
	for _, name := range packs {
		text, err1 := os.ReadFile(filepath.Join(dir, "front/backup.key"))
		keys, err2 := age.ParseIdentities(bytes.NewReader(text))
		pack, err3 := os.ReadFile(name)
		c.must(errors.Join(err1, err2, err3))
		pack, err = convert(pack, keys[0].(*age.X25519Identity))
		c.must(errors.Join(err, os.WriteFile(name, pack, 0o600)))
	}
}

func decryptPack(pack []byte, key *age.X25519Identity) ([]byte, error) {
	r, err := age.Decrypt(bytes.NewReader(pack), key)
	if err != nil {
		return nil, err
	}
	return io.ReadAll(r)
}

func encryptPack(pack []byte, key *age.X25519Identity) ([]byte, error) {
	var out bytes.Buffer
	w, err := age.Encrypt(&out, key.Recipient())
	if err != nil {
		return nil, err
	}
	_, err = w.Write(pack)
	err = errors.Join(err, w.Close())
	return out.Bytes(), err
}
