package command

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"eucad/api/admin"
)

// packOf returns an archive of files, which are pairs of a name and a content.
func packOf(files ...string) string {
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for f := range slices.Chunk(files, 2) {
		w.WriteHeader(&tar.Header{Name: f[0], Size: int64(len(f[1]))}) // a buffer cannot fail
		w.Write([]byte(f[1]))
	}
	w.Close()
	return b.String()
}

func TestPacks(t *testing.T) {
	c := newCloud(t)
	const first = "manifest.json"
	manifest := func(name, arch string) string {
		return fmt.Sprintf(`{"Name": %q, "Version": "6.1", "Arch": %q, "Built": "2020-01-01T00:00:00Z"}`, name, arch)
	}
	write := func(content string) string {
		file := filepath.Join(t.TempDir(), "some.pack")
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		return file
	}
	stored := func() []string {
		files, _ := filepath.Glob(filepath.Join(c.dir, "images", "*.bin"))
		return files
	}
	image := strings.Repeat("\x00", 1024) + "\xe2\xe1\xf5\xe0" + strings.Repeat("x", 9000)
	forBase := manifest("base", "x86_64")
	base := packOf(first, forBase, "kernel", "a kernel", "initrd", "a ramdisk", "image", image)
	for _, bad := range []struct{ content, want string }{
		{"", "not a pack"},
		{packOf("disk.img", image), "not a pack"},
		{"\x1f\x8b\x08" + image, "compressed"},
		{base[:100], "truncated"},
		{base[:1024], "has no kernel"},
		{base[:len(base)-2000], "truncated"},
		{packOf(first, "[", "image", image), "manifest of the pack is not valid"},
		{packOf(first, manifest("python3.13", "arm64"), "image", image), `architecture "arm64"`},
		{packOf(first, manifest("../base", "x86_64"), "image", image), "name of a pack"},
		{packOf(first, manifest("supervisor", "x86_64"), "image", image), "part of eucad"},
		{packOf(first, forBase, "kernel", "a kernel", "image", image), "where its initrd must be"},
		{packOf(first, forBase, "kernel", "a kernel", "initrd", "a ramdisk", "image", image[1:]), "not an EROFS"},
	} {
		if _, err := c.try("pack", "import", write(bad.content)); err == nil || !strings.Contains(err.Error(), bad.want) {
			t.Errorf("importing %.30q: %v, want %q", bad.content, err, bad.want)
		}
	}
	if out := c.eucad("pack", "list", "--json"); out != "[]\n" || len(stored()) > 0 {
		t.Fatalf("refused imports have left %s and %s", out, stored())
	}

	c.eucad("pack", "import", write(base), write(packOf(first, manifest("python3.13", "x86_64"), "image", image+"y")))
	var packs []admin.Pack
	if err := json.Unmarshal([]byte(c.eucad("pack", "list", "--json")), &packs); err != nil || len(packs) != 2 {
		t.Fatalf("packs = %+v, %v", packs, err)
	}
	for hash, want := range map[string]string{packs[0].Kernel.Hash: "a kernel", packs[0].Initrd.Hash: "a ramdisk",
		packs[0].Image.Hash: image, packs[1].Image.Hash: image + "y"} {
		if got, err := os.ReadFile(filepath.Join(c.dir, "images", hash+".bin")); string(got) != want {
			t.Errorf("the file %s has %.20q, %v, want %.20q", hash, got, err, want)
		}
	}
	c.prints("pack list", `^base 6\.1 \d+ days 9\.81 KiB 0 0`)
	if out := c.eucad("audit", "--action", "ImportPack", "--json"); !strings.Contains(out, packs[0].Image.Hash) {
		t.Errorf("the audit trail lacks the hash of the pack:\n%s", out)
	}
	var found []admin.Finding
	err := admin.NewClient(c.dir).Call(t.Context(), "GET", "/cloud/doctor", &found)
	if !strings.Contains(fmt.Sprint(found), "the pack base was built") {
		t.Errorf("the findings lack the old pack: %v, %v", found, err)
	}
	c.eucad("pack", "remove", "--yes", "base")
	c.prints("pack remove --yes base", "not installed")
}
