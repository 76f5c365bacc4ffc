package backup

import (
	"archive/tar"
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// SettingsDir has a host's settings in a full backup's archive, and in the state directory after a restore. Below it
// they have their absolute paths. A restore never installs them, because they name one host's addresses and devices.
const SettingsDir = "restored-settings"

// addSettings archives the files at and below absolute paths. It follows links to files.
func addSettings(archive *tar.Writer, paths []string) error {
	added := map[string]bool{}
	addFile := func(path string, _ fs.DirEntry, err error) error {
		var info fs.FileInfo
		if err == nil {
			info, err = os.Stat(path)
		}
		if errors.Is(err, fs.ErrNotExist) || err == nil && (!info.Mode().IsRegular() || added[path]) {
			return nil
		}
		if err != nil {
			return err
		}
		added[path] = true
		return add(archive, SettingsDir+filepath.Clean(path), path, info.Mode().Perm())
	}
	for _, path := range paths {
		if info, err := os.Stat(path); err == nil && info.IsDir() {
			path += "/" // so that the walk enters a link
		}
		if err := filepath.WalkDir(path, addFile); err != nil {
			return err
		}
	}
	return nil
}

func isSetting(member string) bool {
	return strings.HasPrefix(member, SettingsDir+"/") && filepath.Clean(member) == member
}

// compareSettings notes which of the settings in tmp this host lacks or has otherwise. It drops them if none does.
func (out *Restored) compareSettings(tmp string) error {
	root := filepath.Join(tmp, SettingsDir)
	if !there(root) {
		return nil
	}
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		name := strings.TrimPrefix(path, root)
		saved, err := os.ReadFile(path)
		if own, unreadable := os.ReadFile(name); unreadable != nil || !bytes.Equal(own, saved) {
			out.OtherSettings = append(out.OtherSettings, name)
		}
		return err
	})
	if err != nil || len(out.OtherSettings) > 0 {
		return err
	}
	return os.RemoveAll(root)
}
