package link

import (
	"errors"
	"io/fs"
	"os"
	"strings"
)

// ReadSysctls returns the values of the sysctls that match the patterns. Both are paths below /proc/sys/net.
func (n *NS) ReadSysctls(patterns ...string) (map[string]string, error) {
	values, root := map[string]string{}, os.DirFS("/proc/sys/net")
	return values, n.Do(func() error {
		for _, pattern := range patterns {
			names, err := fs.Glob(root, pattern)
			if err != nil {
				return err
			}
			for _, name := range names {
				if b, err := fs.ReadFile(root, name); err == nil {
					values[name] = strings.TrimSpace(string(b))
				} else if !errors.Is(err, fs.ErrNotExist) {
					return err
				}
			}
		}
		return nil
	})
}

// SysctlExisting is Sysctl for devices that another program may remove at any time.
func (n *NS) SysctlExisting(values map[string]string) error {
	var errs []error
	for name, value := range values {
		if err := n.Sysctl(map[string]string{name: value}); !errors.Is(err, fs.ErrNotExist) {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

// SwapSysctls changes those of the sysctls that exist and have the value from. The kernel cannot do this atomically,
// so each is read right before it is written.
func (n *NS) SwapSysctls(from, to string, names ...string) error {
	var errs []error
	for _, name := range names {
		err := n.Do(func() error {
			now, err := os.ReadFile("/proc/sys/net/" + name)
			if err != nil || strings.TrimSpace(string(now)) != from {
				return err
			}
			return writeSysctl(name, to)
		})
		if !errors.Is(err, fs.ErrNotExist) {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

func writeSysctl(name, value string) error {
	return effect("set", name, func() error { return os.WriteFile("/proc/sys/net/"+name, []byte(value), 0) })
}
