package backup

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"

	"filippo.io/age"

	"eucad/store/base/file"
	"eucad/store/base/textfile"
)

// readKey returns the key in the file name, which it may make.
func readKey(name string, may bool) (*age.X25519Identity, error) {
	f, err := textfile.Read(name)
	if errors.Is(err, fs.ErrNotExist) && may {
		var k *age.X25519Identity
		//lint:ignore SA1019 operators open backups with the age of their distribution, which lacks hybrid keys
		if k, err = age.GenerateX25519Identity(); err != nil {
			return nil, err
		}
		var b []byte
		b, err = file.Make(name, []byte("# This key decrypts the backups. Keep a copy on another machine.\n"+k.String()+"\n"))
		f = textfile.File{Name: name, Text: string(b)}
	}
	if err != nil {
		return nil, fmt.Errorf("backup key: %w", err)
	}
	return parseKey(f)
}

func parseKey(f textfile.File) (*age.X25519Identity, error) {
	for _, line := range f.Lines() {
		if strings.HasPrefix(line.Text, "AGE-SECRET-KEY-1") {
			key, err := age.ParseX25519Identity(line.Text)
			if err != nil {
				return nil, line.Errorf("%w", err)
			}
			return key, nil
		}
	}
	return nil, fmt.Errorf("%s does not contain a backup key; use a copy of %s from the front end's state directory",
		f.Name, KeyFile)
}

// MakeKey creates the backup key of the front end in dir, unless it has one.
func MakeKey(dir string) error {
	_, err := readKey(filepath.Join(dir, KeyFile), true)
	return err
}

// findKey returns the key in keyFile or, if that is "", the key of the front end in dir.
func findKey(dir, keyFile string) (*age.X25519Identity, error) {
	key, err := readKey(cmp.Or(keyFile, filepath.Join(dir, KeyFile)), false)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w; pass your copy of the cloud's %s with --key", err, KeyFile)
	}
	return key, err
}
