package member

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"eucad/roles/config"
	"eucad/roles/peer"
	"eucad/store"
	"eucad/store/backup"
	"eucad/store/base/file"
	"eucad/store/cloud/authority"
	"eucad/store/module/ec2"
)

// Files in the state directory of a front end.
const (
	storeKeyFile = backup.StoreFile + store.KeySuffix
	hostCAFile   = authority.HostsKeyFile
	apiCAFile    = authority.APIKeyFile
	peerDir      = "peer" // has the host's own key
)

// KeysPath is the route of the peer API at which the leader gives Keys to a front end that joins.
const KeysPath = "/keys"

// Keys are what a front end receives when it joins.
type Keys struct {
	Database string `json:"database"` // URL, without a password
	Store    []byte `json:"store"`
	Backup   []byte `json:"backup"`
	HostCA   []byte `json:"host_ca"`
	APICA    []byte `json:"api_ca"`
}

// A keyFile is a field of Keys and its file.
type keyFile struct {
	name    string
	content *[]byte
}

// files lists the CAs first, because the store's key marks a directory as that of a cloud.
func (k *Keys) files() []keyFile {
	return []keyFile{{hostCAFile, &k.HostCA}, {apiCAFile, &k.APICA}, {backup.KeyFile, &k.Backup},
		{storeKeyFile, &k.Store}}
}

// ReadKeys returns the keys of the front end that has the settings c.
func ReadKeys(c config.Config) (Keys, error) {
	k := Keys{Database: c.Database}
	if err := backup.MakeKey(c.Dir); err != nil { // or each front end would make its own
		return Keys{}, err
	}
	for _, f := range k.files() {
		var err error
		if *f.content, err = os.ReadFile(filepath.Join(c.Dir, f.name)); err != nil {
			return Keys{}, err
		}
	}
	return k, nil
}

// save writes the keys to a state directory.
func (k *Keys) save(dir string) error {
	if err := authority.Upgrade(dir); err != nil { // or an old key would later replace the one that is written here
		return err
	}
	for _, f := range k.files() {
		if len(*f.content) == 0 {
			return fmt.Errorf("the leader sent no %s", f.name)
		}
		path := filepath.Join(dir, f.name)
		// Backups that were made here with another key must stay readable.
		if old, err := os.ReadFile(path); err == nil && f.name == backup.KeyFile && !bytes.Equal(old, *f.content) {
			return fmt.Errorf("%s is not this cloud's backup key: move it elsewhere, and start eucad again", path)
		}
		if err := writeSecret(path, *f.content); err != nil {
			return err
		}
	}
	_, err := authority.API.Open(dir) // writes the files for clients
	return err
}

func writeSecret(path string, b []byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	return file.Write(path, b)
}

func exists(dir, name string) bool {
	_, err := os.Stat(filepath.Join(dir, name))
	return !errors.Is(err, fs.ErrNotExist)
}

// syncCA brings the file of a CA up to date with the store. Each front end has the file, so that it can serve TLS
// while the database is down. After a restore the file may be the newer one. An unrelated file is never replaced.
func syncCA(dir string, kind authority.Kind, text string) error {
	stored, err := authority.Parse([]byte(text))
	if err != nil {
		return fmt.Errorf("read the setting %s: %w", kind.Setting(), err)
	}
	b, err := os.ReadFile(kind.Path(dir))
	if errors.Is(err, fs.ErrNotExist) {
		return kind.Save(dir, stored)
	}
	if err != nil || string(b) == text {
		return err
	}
	switch own, err := authority.Parse(b); {
	case err != nil:
	case stored.Supersedes(own):
		return kind.Save(dir, stored)
	case own.Supersedes(stored) || bytes.Equal(own.Secret(), stored.Secret()):
		return nil
	}
	return refusef("%s is not the certificate authority that is in the database: move the file elsewhere and "+
		"start eucad again, which restores it from the database", kind.Path(dir))
}

// Publish stores what all front ends share, unless the store has it: the CAs from the leader's files, which it
// creates for a new cloud, and the settings that must agree. The leader calls it at the start of each term.
func Publish(ctx context.Context, tx store.Tx, c config.Config, name string) error {
	for _, kind := range authority.Kinds {
		if err := publishCA(ctx, tx, c.Dir, kind); err != nil {
			return err
		}
	}
	// The first front end never joins, but no other host may take its name.
	id := identity(name)
	key, err := peer.HostKeyHash(filepath.Join(c.Dir, peerDir))
	if err != nil {
		return err
	}
	if err := ec2.FreeHost(ctx, tx, id); err != nil {
		return err
	}
	if _, err := ec2.ClaimHost(ctx, tx, id, key); err != nil {
		return err
	}
	if stored, err := tx.Setting(ctx, digestSetting); err != nil || stored != "" {
		return err
	}
	d, err := digestOf(c)
	if err != nil {
		return err
	}
	return tx.PutSetting(ctx, digestSetting, d.String())
}

func publishCA(ctx context.Context, tx store.Tx, dir string, kind authority.Kind) error {
	stored, err := tx.Setting(ctx, kind.Setting())
	if err == nil && stored != "" {
		err = syncCA(dir, kind, stored)
	}
	if err != nil {
		return err
	}
	s, err := kind.Open(dir)
	if err != nil || string(s.Secret()) == stored {
		return err
	}
	return tx.PutSetting(ctx, kind.Setting(), string(s.Secret()))
}

func identity(name string) string { return peer.Identity{Role: peer.FrontEnd, Name: name}.String() }
