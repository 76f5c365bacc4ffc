package disk

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// archive runs a shell command among files, which are pairs of name and content, and returns its file "out".
func archive(t testing.TB, command string, files ...any) []byte {
	t.Helper()
	needTool(t, strings.Fields(command)[0])
	if strings.HasPrefix(command, "tar -cJ") {
		needTool(t, "xz")
	}
	dir := t.TempDir()
	for i := 0; i < len(files); i += 2 {
		write(t, fmt.Appendf(nil, "%s", files[i+1]), dir, files[i].(string))
	}
	run(t, dir, "sh", "-ec", command)
	return read(t, dir, "out")
}

func ova(t testing.TB, disk, listed []byte) []byte {
	return archive(t, "tar --format=ustar -cf out a.ovf a.vmdk a.mf", "a.ovf", "<Envelope/>", "a.vmdk", disk,
		"a.mf", fmt.Sprintf("SHA256(a.vmdk)= %x\r\n", sha256.Sum256(listed)))
}

// received returns the file that an import would give to QEMU.
func received(t testing.TB, b []byte) ([]byte, error) {
	const limit = 16 << 20
	in := &input{ctx: t.Context(), r: bytes.NewReader(b), total: int64(len(b)), max: limit,
		say: func(string, int64, int64) {}, room: func() (int64, error) { return limit, nil }}
	f, err := os.Create(filepath.Join(t.TempDir(), "in"))
	if err == nil {
		f, _, _, err = in.receive(f, false)
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return os.ReadFile(f.Name())
}

func TestEveryTruncationOfLZ4(t *testing.T) {
	t.Parallel()
	frame := pack(t, testDisk()[:100], "lz4")
	two := slices.Concat(frame, frame)
	for n := len(lz4Magic); n < len(two); n++ {
		r, _, err := Decompress(t.Context(), bytes.NewReader(two[:n]))
		if err == nil {
			_, err = io.ReadAll(r)
		}
		if (err == nil) != (n == len(frame)) {
			t.Errorf("%d of %d bytes: %v", n, len(two), err)
		}
	}
}

// Every wrapping gives back the same bytes, and is refused when it is truncated or damaged.
func TestWrappings(t *testing.T) {
	t.Parallel()
	d := slices.Concat(testDisk()[:150_000], make([]byte, 200_000), []byte("the end"))
	a, b := d[:100_000], d[100_000:]
	kernel := edit(d[:1000], 0x202, []byte("HdrS")...)
	cases := map[string]func(*testing.T) []byte{
		"gzip with text":  func(t *testing.T) []byte { return slices.Concat(gz(t, a), gz(t, b), []byte("signed\n")) },
		"gzip with zeros": func(t *testing.T) []byte { return append(gz(t, d), make([]byte, 40_000)...) },
		"bzip2 with text": func(t *testing.T) []byte { return append(pack(t, d, "bzip2"), "signed\n"...) },
		"xz with padding": func(t *testing.T) []byte {
			return slices.Concat(pack(t, a, "xz"), make([]byte, 8), pack(t, b, "xz"), make([]byte, 4))
		},
		"lz4 frames": func(t *testing.T) []byte { return append(pack(t, a, "lz4"), pack(t, b, "lz4")...) },
		"ova":        func(t *testing.T) []byte { return ova(t, d, d) },
		"ova of gz":  func(t *testing.T) []byte { return ova(t, gz(t, d), gz(t, d)) },
		"zipped ova": func(t *testing.T) []byte { return archive(t, "zip -q - a.ova >out", "a.ova", ova(t, d, d)) },
	}
	for _, tool := range []string{"pigz -i -b 32", "pbzip2 -b1", "xz -T2 --block-size=65536", "xz -C crc32",
		"xz -C sha256", "xz -C none --x86 --lzma2", "xz --delta --lzma2", "zstd --long", "zstd --long=28", "pzstd -c",
		"lz4 -B4"} {
		cases[tool] = func(t *testing.T) []byte { return pack(t, d, strings.Fields(tool)...) }
	}
	for _, command := range []string{"tar -czf out *", "tar -cJS --hole-detection=raw -f out *",
		"tar -czS --hole-detection=raw --format=posix -f out ./*", "zip -q - [!o]* | cat >out",
		"zip -q0 -fz z *; mv z.zip out"} {
		cases[command] = func(t *testing.T) []byte {
			return archive(t, command, "box.img", d, "metadata.json", "{}", "vmlinuz", kernel, "initrd.img", gz(t, b))
		}
	}
	for name, wrap := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			file := wrap(t)
			if got, err := received(t, file); err != nil || !bytes.Equal(got, d) {
				t.Fatalf("got %d bytes, want %d; error = %v", len(got), len(d), err)
			}
			bad := map[string][]byte{"truncated": file[:len(file)/2], "damaged": edit(file, 50_000, 0xaa, 0x55, 0xaa)}
			if name == "xz -C none --x86 --lzma2" {
				delete(bad, "damaged") // nothing could tell
			}
			for how, file := range bad {
				if _, err := received(t, file); !errors.Is(err, ErrBadImage) {
					t.Errorf("%s: error = %v, want a bad image", how, err)
				}
			}
		})
	}
}

func TestWrappingsRefused(t *testing.T) {
	t.Parallel()
	d := testDisk()[:20_000]
	lz := pack(t, d, "lz4")
	for name, tt := range map[string]struct {
		file []byte
		want string
	}{
		"two disks":           {archive(t, "tar -cf out *", "a", d, "b", d), `2 disks, such as "a" and "b"`},
		"a link":              {archive(t, "ln -s /dev/zero disk.raw; tar -cf out disk.raw"), "no disk image"},
		"a password":          {archive(t, "zip -qP secret - a >out", "a", d), "encrypted"},
		"three archives":      {archive(t, "tar -cf b a; tar -cf c b; tar -cf out c", "a", d), "further archives"},
		"a sparse bomb":       {archive(t, "truncate -s 1T a.raw; tar -cSf out a.raw"), "larger than 16 MiB"},
		"a bad gzip member":   {append(gz(t, d), edit(gz(t, d), 0, 0)...), "damaged data follows"},
		"a bad bzip2 stream":  {append(pack(t, d, "bzip2"), edit(pack(t, d, "bzip2"), 0, 0)...), "damaged data follows"},
		"lz4 without its end": {lz[:len(lz)-8], "truncated"},
	} {
		if _, err := received(t, tt.file); !errors.Is(err, ErrBadImage) || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: error = %v, want %s", name, err, tt.want)
		}
	}
}

func TestImportAppliances(t *testing.T) {
	t.Parallel()
	s, d := openStore(t, StoreOptions{}), testDisk()
	vmdk := as(t, d, "vmdk", "-o", "subformat=streamOptimized")
	for _, file := range [][]byte{ova(t, vmdk, vmdk), as(t, d, "vdi"), as(t, d, "vdi", "-o", "static=on")} {
		c, err := importBytes(t, s, file, "machine")
		if err != nil || c.NoBIOS {
			t.Fatalf("content = %+v, error = %v", c, err)
		}
		wantStored(t, s, c)
	}
	data := edit(d, 510, 0, 0)
	c, err := importBytes(t, s, data, "data")
	if err != nil || c.SizeBytes != diskBytes {
		t.Errorf("a raw data disk: content = %+v, error = %v", c, err)
	}
}

func TestImportDetectsFirmware(t *testing.T) {
	t.Parallel()
	needTool(t, "qemu-img")
	needTool(t, "sgdisk")
	gpt := func(partitions string) []byte {
		return archive(t, "truncate -s 4M out; sgdisk -a 1 "+partitions+" out")
	}
	esp, hybrid := gpt("-n 1:40:99 -t 1:ef00"), gpt("-n 1:40:99 -t 1:ef00 -n 2:100:199 -t 2:ef02")
	freeBSD := gpt("-n 1:40:99 -t 1:a501 -n 2:100:199 -t 2:ef00")
	s := openStore(t, StoreOptions{})
	for name, tt := range map[string]struct {
		disk           []byte
		noBIOS, noUEFI bool
	}{
		"only an EFI partition": {esp, true, false},
		"parted's boot code":    {edit(esp, 0, 0xfa, 0xb8, 0x00, 0x10), true, false},
		"both":                  {edit(hybrid, 0, 0xeb, 0x63), false, false},
		"FreeBSD":               {edit(freeBSD, 0, 0xfc, 0x31, 0xc0), false, false},
		"neither":               {gpt("-n 1:40:99"), true, true},
		"only BIOS":             {testDisk(), false, true},
	} {
		if c, err := importBytes(t, s, tt.disk, "machine"); err != nil || c.NoBIOS != tt.noBIOS || c.NoUEFI != tt.noUEFI {
			t.Errorf("%s: content = %+v, error = %v", name, c, err)
		}
	}
}

func FuzzArchive(f *testing.F) {
	d := testDisk()[:1000]
	f.Add(ova(f, d, d))
	f.Add(archive(f, "zip -q - a >out", "a", d))
	f.Add(pack(f, d, "lz4"))
	f.Add(gptDisk(34))
	f.Fuzz(func(t *testing.T, b []byte) {
		if _, err := received(t, b); err != nil && !errors.Is(err, ErrBadImage) {
			t.Errorf("error = %v, want a bad image", err)
		}
		if bios, uefi := bootsWith(b); (bios || uefi) && !hasAt(b, 510, "\x55\xaa") {
			t.Error("a disk without a boot signature boots")
		}
	})
}
