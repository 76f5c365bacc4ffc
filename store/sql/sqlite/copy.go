package sqlite

import (
	"errors"
	"fmt"
	"os"

	"eucad/store/base/crash"
	"eucad/store/base/file"
)

// CopyTo writes a consistent copy of the database to the new file name, readable by its
// owner only, without syncing it. Other connections may write meanwhile. The copy contains
// no deleted data, and a damaged page is an error. A failed copy is removed.
func (c *Conn) CopyTo(name string) error {
	var synchronous int
	if err := c.Row(`PRAGMA synchronous`).Scan(&synchronous); err != nil {
		return err
	}
	f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	f.Close()
	if err = c.Script(`PRAGMA synchronous = OFF`); err == nil { // the copy inherits it
		err = errors.Join(c.Exec(`VACUUM INTO ?`, name), c.Script(fmt.Sprint(`PRAGMA synchronous = `, synchronous)))
	}
	if err != nil {
		return errors.Join(err, os.Remove(name))
	}
	return nil
}

// KeepCopy replaces the file name with a copy of the database. After a crash, name is
// either complete or unchanged. The caller must be the only one who writes name.
func (c *Conn) KeepCopy(name string) error {
	tmp := name + ".tmp"
	if err := errors.Join(os.RemoveAll(tmp), os.RemoveAll(tmp+"-journal")); err != nil {
		return err
	}
	crash.Before("copy", name)
	if err := c.CopyTo(tmp); err != nil {
		return err
	}
	f, err := os.Open(tmp)
	if err != nil {
		return err
	}
	return errors.Join(file.Publish(f, name), f.Close())
}
