package deploy

import (
	"cmp"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"eucad/roles/config"
)

// StateDir returns the state directory that the settings name.
func (c Conf) StateDir() string { return cmp.Or(c.Get(Variable("dir")), config.Default().Dir) }

// serviceConf returns the settings of this host's service, if dir is its state directory.
func serviceConf(dir string) (Conf, bool) {
	conf, err1 := ReadConf()
	abs, err2 := filepath.Abs(dir)
	return conf, err1 == nil && err2 == nil && abs == filepath.Clean(conf.StateDir())
}

// SettingsOf returns the service's directory of settings and the files that they name, if dir is its state directory.
func SettingsOf(dir string) []string {
	conf, ok := serviceConf(dir)
	if !ok {
		return nil
	}
	paths := []string{filepath.Dir(ConfFile)}
	for _, value := range slices.Sorted(maps.Values(conf.Variables())) {
		if info, err := os.Stat(value); err == nil && info.Mode().IsRegular() && filepath.IsAbs(value) {
			paths = append(paths, filepath.Clean(value))
		}
	}
	return paths
}
