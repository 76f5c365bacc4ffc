package deploy

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// A Package is a file that installs eucad.
type Package struct {
	Path, Version string
	Kind          string // such as "deb x86_64"
	Sum           string // SHA-256
}

// ReadPackages returns those in some files, which are of one version; without any, that of this host.
func ReadPackages(ctx context.Context, paths []string) (all []Package, err error) {
	if len(paths) == 0 {
		own, err := local.keepPackage(ctx)
		if err != nil {
			return nil, fmt.Errorf("pass a package built by scripts/package with --package: %w", err)
		}
		paths = []string{own}
	}
	for _, path := range paths {
		p, err := readPackage(ctx, path)
		if err != nil {
			return nil, fmt.Errorf("package %s: %w", path, err)
		}
		if all = append(all, p); p.Version != all[0].Version {
			return nil, fmt.Errorf("the packages have different versions, %s and %s", all[0].Version, p.Version)
		}
	}
	return all, nil
}

func readPackage(ctx context.Context, path string) (Package, error) {
	p := Package{Path: path}
	f, err := os.Open(path)
	if err != nil {
		return p, err
	}
	defer f.Close()
	says, err := local.run(ctx, nil, "describe", path)
	var arch string
	if _, bad := fmt.Sscanf(says, "eucad %s %s", &p.Version, &arch); bad != nil {
		return p, cmp.Or(err, errors.New("not a eucad package"))
	}
	sum := sha256.New()
	if _, err := io.Copy(sum, f); err != nil {
		return p, err
	}
	arch = strings.NewReplacer("amd64", "x86_64", "arm64", "aarch64").Replace(arch) // as uname says
	p.Kind, p.Sum = strings.TrimPrefix(filepath.Ext(path), ".")+" "+arch, fmt.Sprintf("%x", sum.Sum(nil))
	return p, nil
}

// packageFor returns the one that suits a host.
func packageFor(f facts, all []Package) (Package, error) {
	for _, p := range all {
		if p.Kind == f["format"]+" "+f["arch"] {
			return p, nil
		}
	}
	return Package{}, problemf("build it with scripts/package and pass it with --package", "it needs eucad's .%s for %s",
		f["format"], f["arch"])
}

// send runs a function that takes the host's package.
func (j *job) send(ctx context.Context, function string, all []Package) error {
	p, err := packageFor(j.facts, all)
	if err != nil {
		return err
	}
	f, err := os.Open(p.Path)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = j.run(ctx, f, function, p.Version, p.Sum)
	return err
}

// numbers returns those of a version.
func numbers(version string) []int {
	n := make([]int, 3)
	fmt.Sscanf(version, "%d.%d.%d", &n[0], &n[1], &n[2])
	return n
}

func compareVersions(a, b string) int { return slices.Compare(numbers(a), numbers(b)) }

// neighbours returns an error unless hosts of two versions talk to each other; see package peer.
func neighbours(has, other string) error {
	if a, b := numbers(has), numbers(other); a[0] != b[0] || a[1] > b[1]+1 || b[1] > a[1]+1 {
		return problemf("upgrade one minor version at a time", "eucad %s is not compatible with %s", has, other)
	}
	return nil
}
