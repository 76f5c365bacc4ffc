package testguest

import (
	"bytes"
	"context"
	"debug/elf"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"eucad/hyper/disk"
)

// ErrNoKernel says that a directory has no kernel with its modules.
var ErrNoKernel = errors.New("no Linux kernel was found")

// The drivers of a guest on KVM, which a kernel must have, and on Xen.
var (
	kvmDrivers = []string{"virtio_pci", "virtio_blk", "virtio_net"}
	xenDrivers = []string{"xen_blkfront", "xen_netfront"}
)

// A Kernel is an installed or unpacked kernel package.
type Kernel struct {
	Image   string // the path of vmlinuz
	modules string // the directory
}

// FindKernel looks below root, where Debian, Ubuntu and Enterprise Linux put kernels. It prefers the running one.
func FindKernel(root string) (found Kernel, err error) {
	running, _ := os.ReadFile("/proc/sys/kernel/osrelease")
	for _, parent := range []string{"lib/modules", "usr/lib/modules"} {
		versions, _ := os.ReadDir(filepath.Join(root, parent))
		for _, v := range versions {
			modules := filepath.Join(root, parent, v.Name())
			for _, image := range []string{filepath.Join(root, "boot/vmlinuz-"+v.Name()), filepath.Join(modules, "vmlinuz")} {
				if _, err := os.Stat(image); err != nil {
					continue
				}
				if found = (Kernel{image, modules}); v.Name() == strings.TrimSpace(string(running)) {
					return found, nil
				}
			}
		}
	}
	if found.Image == "" {
		err = fmt.Errorf("%w in %s and %s", ErrNoKernel, filepath.Join(root, "boot"), filepath.Join(root, "lib/modules"))
	}
	return found, err
}

// A module is a decompressed kernel module.
type module struct {
	name    string
	content []byte
}

// drivers returns the modules that a guest loads, in order. It reads their own lists of dependencies, because an
// unpacked package has no modules.dep.
func (k Kernel) drivers(ctx context.Context) (ordered []module, err error) {
	paths, err := k.modulePaths()
	if err != nil {
		return nil, err
	}
	for _, name := range kvmDrivers {
		if _, ok := paths[name]; !ok {
			return nil, fmt.Errorf("%s lacks the driver %s; install the kernel's package of modules", k.modules, name)
		}
	}
	var add func(names ...string) error
	add = func(names ...string) error {
		for _, name := range names {
			path := paths[moduleName(name)]
			if path == "" {
				continue
			}
			delete(paths, moduleName(name))
			content, needs, err := readModule(ctx, path)
			if err != nil {
				return fmt.Errorf("read the kernel module %s: %w", path, err)
			}
			if err := add(needs...); err != nil {
				return err
			}
			ordered = append(ordered, module{name, content})
		}
		return nil
	}
	err = add(slices.Concat(kvmDrivers, xenDrivers)...)
	return ordered, err
}

// modulePaths returns the file of each module, or "" if it is built in.
func (k Kernel) modulePaths() (map[string]string, error) {
	paths := map[string]string{}
	builtIn, _ := os.ReadFile(filepath.Join(k.modules, "modules.builtin"))
	for path := range strings.FieldsSeq(string(builtIn)) {
		paths[moduleName(path)] = ""
	}
	return paths, filepath.WalkDir(k.modules+"/", func(path string, entry fs.DirEntry, err error) error {
		if err == nil && strings.Contains(entry.Name(), ".ko") {
			paths[moduleName(path)] = path
		}
		return err
	})
}

func moduleName(path string) string {
	name, _, _ := strings.Cut(filepath.Base(path), ".ko")
	return strings.ReplaceAll(name, "-", "_")
}

func readModule(ctx context.Context, path string) (content []byte, needs []string, err error) {
	stored, err := os.ReadFile(path)
	if err != nil {
		return nil, nil, err
	}
	r, _, err := disk.Decompress(ctx, bytes.NewReader(stored))
	if err != nil {
		return nil, nil, err
	}
	defer r.Close()
	if content, err = io.ReadAll(r); err != nil {
		return nil, nil, err
	}
	f, err := elf.NewFile(bytes.NewReader(content))
	if err != nil {
		return nil, nil, err
	}
	section := f.Section(".modinfo")
	if section == nil {
		return nil, nil, errors.New("it has no section .modinfo")
	}
	info, err := section.Data()
	for field := range strings.SplitSeq(string(info), "\x00") {
		if list, ok := strings.CutPrefix(field, "depends="); ok && list != "" {
			needs = strings.Split(list, ",")
		}
	}
	return content, needs, err
}
