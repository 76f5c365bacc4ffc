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
	"eucad/store/file"
)

// Files in the state directory of a front end.
const (
	storeKeyFile = backup.StoreFile + store.KeySuffix
	hostCAFile   = "ca/ca.pem"
	apiCAFile    = "api/ca.pem"
	peerDir      = "peer" // has the host's own key
)

// authorities are the cloud's two CAs. Each is a sealed setting, and a file on every front end, so that a front end
// can serve TLS while the database is down.
var authorities = []struct{ setting, file string }{{"ca-hosts", hostCAFile}, {"ca-api", apiCAFile}}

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
	return nil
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

// matchFile makes sure that the file of a CA has what the store has. It restores a missing file, but never
// replaces one.
func matchFile(path, stored string) error {
	b, err := os.ReadFile(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return writeSecret(path, []byte(stored))
	case err == nil && string(b) != stored:
		return refusef("%s is not the certificate authority that is in the database: move the file elsewhere and "+
			"start eucad again, which restores it from the database", path)
	}
	return err
}

// Publish stores what all front ends share, unless the store has it: the CAs from the leader's files, which it
// creates for a new cloud, and the settings that must agree. The leader calls it at the start of each term.
func Publish(ctx context.Context, tx store.Tx, c config.Config, name string) error {
	for _, ca := range authorities {
		if err := publishCA(ctx, tx, ca.setting, filepath.Join(c.Dir, ca.file)); err != nil {
			return err
		}
	}
	// The first front end never joins, but no other host may take its name.
	id := identity(name)
	key, err := peer.HostKeyHash(filepath.Join(c.Dir, peerDir))
	if err != nil {
		return err
	}
	if err := tx.FreeHost(ctx, id); err != nil {
		return err
	}
	if _, err := tx.ClaimHost(ctx, id, key); err != nil {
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

func publishCA(ctx context.Context, tx store.Tx, setting, path string) error {
	stored, err := tx.Setting(ctx, setting)
	if err != nil {
		return err
	}
	if stored != "" {
		return matchFile(path, stored)
	}
	if _, err := peer.OpenCA(filepath.Dir(path)); err != nil {
		return err
	}
	b, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	return tx.PutSetting(ctx, setting, string(b))
}

func identity(name string) string { return peer.Identity{Role: peer.FrontEnd, Name: name}.String() }
