package disk

import (
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/hex"
	"hash"
	"io"
	"path"
	"regexp"
	"strings"

	"eucad/store/base/textfile"
)

// A manifest has the checksums of an OVA's files, by their base names.
type manifest map[string]checksum

type checksum struct {
	newHash func() hash.Hash
	hex     string
}

// VMware writes "SHA256(NAME)= SUM", VirtualBox "SHA1 (NAME) = SUM", and OpenSSL 3 "SHA2-256(NAME)= SUM".
var manifestLine = regexp.MustCompile(`(?i)SHA(?:2?-)?(1|256|512)\s*\((.+)\)\s*=\s*([0-9a-f]+)`)

var manifestHashes = map[string]func() hash.Hash{"1": sha1.New, "256": sha256.New, "512": sha512.New}

func readManifest(r io.Reader) (manifest, error) {
	f, err := textfile.Decode("manifest", r)
	if err != nil {
		return nil, damagedArchive(err)
	}
	m := manifest{}
	for line := range strings.Lines(f.Text) {
		if match := manifestLine.FindStringSubmatch(line); match != nil {
			m[path.Base(match[2])] = checksum{manifestHashes[match[1]], match[3]}
		}
	}
	return m, nil
}

// verify returns a reader of r that fails at its end if the manifest has another checksum for the file.
func (m manifest) verify(name string, r io.Reader) io.Reader {
	want, ok := m[path.Base(name)]
	if !ok {
		return r
	}
	return &verifier{r, want.newHash(), name, want.hex}
}

type verifier struct {
	r          io.Reader
	sum        hash.Hash
	name, want string
}

func (v *verifier) Read(b []byte) (int, error) {
	n, err := v.r.Read(b)
	v.sum.Write(b[:n])
	if err == io.EOF && !strings.EqualFold(hex.EncodeToString(v.sum.Sum(nil)), v.want) {
		err = badf("The file %.80q is damaged or was edited: its checksum differs from the one in the OVA's manifest.",
			v.name)
	}
	return n, err
}
