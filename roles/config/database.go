package config

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"eucad/store/base/file"
)

// DatabaseFile is in the state directory of a front end whose cloud lives in PostgreSQL.
const DatabaseFile = "database"

// ErrRestart is returned by a role whose state directory now says something else, such as after a
// migration to another database. The role is then started again in the same process.
var ErrRestart = errors.New("the roles must be restarted")

// recordedDatabase is the content of DatabaseFile.
type recordedDatabase struct {
	URL          string `json:"url"`
	PasswordFile string `json:"passwordFile,omitempty"`
}

// ResolveDatabase fills the database settings that c lacks from its state directory.
func (c *Config) ResolveDatabase() error {
	name := filepath.Join(c.Dir, DatabaseFile)
	b, err := os.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	var r recordedDatabase
	if err := json.Unmarshal(b, &r); err != nil || r.URL == "" {
		return fmt.Errorf(`%s is damaged: it must hold {"url": "postgres://…"}`, name)
	}
	if c.Database == "" {
		c.Database = r.URL
	}
	if c.DatabasePasswordFile == "" {
		c.DatabasePasswordFile = r.PasswordFile
	}
	return nil
}

// RecordDatabase keeps c's database settings in its state directory, for later starts and for commands.
func (c *Config) RecordDatabase() error {
	r := recordedDatabase{URL: c.Database}
	if c.DatabasePasswordFile != "" {
		var err error
		if r.PasswordFile, err = filepath.Abs(c.DatabasePasswordFile); err != nil {
			return err
		}
	}
	b, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return file.Write(filepath.Join(c.Dir, DatabaseFile), append(b, '\n'))
}
