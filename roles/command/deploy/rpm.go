package deploy

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"
	"sync"

	"github.com/google/rpmpack"
)

// maxRPMContents limits what a host may send as its installed package, in bytes.
const maxRPMContents = 512 << 20

// repacking lets only one package be in memory.
var repacking sync.Mutex

// keepPackage puts the host's installed package in its cache, and returns its path there. rpm keeps no package file,
// and hosts lack rpmbuild, so one that was installed by hand is rebuilt here. It goes back only to the same host.
func (s shell) keepPackage(ctx context.Context) (string, error) {
	if path, err := s.run(ctx, nil, "keep"); err != nil || path != "" {
		return path, err
	}
	repacking.Lock()
	defer repacking.Unlock()
	var contents rpmContents
	if err := s.stream(ctx, nil, &contents, "rpm_contents"); err != nil {
		return "", err
	}
	var file bytes.Buffer
	rpm, err := contents.parse()
	if err == nil {
		err = rpm.Write(&file)
	}
	if err != nil {
		return "", problemf("copy the package to /var/cache/eucad/eucad-VERSION.rpm on that host",
			"cannot rebuild its installed package: %v", err)
	}
	return s.run(ctx, &file, "receive", rpm.Version, fmt.Sprintf("%x", sha256.Sum256(file.Bytes())))
}

// rpmContents is the output of rpm_contents in host.sh.
type rpmContents []byte

func (c *rpmContents) Write(p []byte) (int, error) {
	if len(*c)+len(p) > maxRPMContents {
		return 0, errors.New("the installed package is too large")
	}
	*c = append(*c, p...)
	return len(p), nil
}

// split returns the package's tags and files.
func (c rpmContents) split() (tags map[string]string, files []rpmpack.RPMFile, err error) {
	tags = map[string]string{}
	_, rest, _ := bytes.Cut(c, []byte("rpm contents\n")) // after whatever the login has printed
	for len(rest) > 0 {
		line, body, _ := bytes.Cut(rest, []byte("\n"))
		numbers, name, _ := strings.Cut(string(line), ":")
		f := rpmpack.RPMFile{Name: name, Owner: "root", Group: "root"}
		var size uint
		if _, err := fmt.Sscan(numbers, &size, &f.Mode, &f.Type, &f.MTime); err != nil || size > uint(len(body)) {
			return nil, nil, fmt.Errorf("damaged record %.80q", line)
		}
		if f.Body, rest = body[:size], body[size:]; strings.HasPrefix(name, "/") {
			files = append(files, f)
		} else {
			tags[name] = string(f.Body)
		}
	}
	if tags["VERSION"] == "" {
		return nil, nil, errors.New("its description is incomplete")
	}
	return tags, files, nil
}

func (c rpmContents) parse() (*rpmpack.RPM, error) {
	tags, files, err := c.split()
	if err != nil {
		return nil, err
	}
	m := rpmpack.RPMMetaData{Name: "eucad", Version: tags["VERSION"], Release: tags["RELEASE"], Arch: tags["ARCH"],
		Summary: tags["SUMMARY"], Description: tags["DESCRIPTION"], Licence: tags["LICENSE"], Epoch: rpmpack.NoEpoch,
		Compressor: "gzip:1"}
	for tag, list := range map[string]*rpmpack.Relations{"requires": &m.Requires, "recommends": &m.Recommends} {
		for line := range strings.Lines(tags[tag]) {
			if strings.HasPrefix(line, "rpmlib(") { // a feature of the original file's format
				continue
			}
			if err := list.Set(strings.TrimSpace(line)); err != nil {
				return nil, err
			}
		}
	}
	rpm, err := rpmpack.NewRPM(m)
	if err != nil {
		return nil, err
	}
	rpm.AddPostin(tags["POSTIN"])
	rpm.AddPreun(tags["PREUN"])
	rpm.AddPostun(tags["POSTUN"])
	for _, f := range files {
		rpm.AddFile(f)
	}
	return rpm, nil
}
