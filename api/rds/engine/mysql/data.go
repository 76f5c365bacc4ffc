package mysql

import (
	"bytes"
	"context"
	cryptorand "crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"

	"github.com/google/uuid"
	"golang.org/x/sync/errgroup"

	"eucad/api/rds/engine"
	"eucad/store/base/file"
)

const recordFile = "eucad.json"

// A record is what the data directory says of itself.
type record struct {
	ServerID uint32
	Replica  bool

	// LowerCase is the data's lower_case_table_names. While the data is Unused, the other template can replace it.
	LowerCase string
	Unused    bool

	// Acknowledged says that the relay log may have the only copy of a commit.
	Acknowledged bool
}

func (e *Engine) readRecord() (r record, _ error) {
	text, err := os.ReadFile(e.data(recordFile))
	if err != nil {
		return r, err
	}
	err = json.Unmarshal(text, &r)
	return r, err
}

func (e *Engine) writeRecord(r record) error {
	text, _ := json.Marshal(r) // all of its types can be encoded
	return e.host.WriteFile(e.data(recordFile), bytes.NewReader(text))
}

// Create implements engine.Engine.
func (e *Engine) Create(ctx context.Context) error {
	if err := e.makeDirs(e.data("")); err != nil {
		return err
	}
	var g errgroup.Group
	g.Go(e.renewKey)
	if err := errors.Join(e.extract(ctx, "0"), g.Wait()); err != nil {
		return err
	}
	return e.renewIDs(record{LowerCase: "0", Unused: true})
}

// Adopt implements engine.Engine. The copy keeps its binary log, which its crash recovery needs. A copy of a
// standby whose promotion was cut short stays a replica until Promote, because its relay log has the last commits.
func (e *Engine) Adopt(_ context.Context, replica bool) error {
	r, err := e.readRecord()
	if err == nil && !replica {
		err = e.renewKey()
	}
	if err != nil {
		return err
	}
	return e.renewIDs(record{LowerCase: r.LowerCase, Replica: replica || r.Replica, Acknowledged: r.Replica})
}

// makeDirs makes private directories for the engine's user.
func (e *Engine) makeDirs(names ...string) (err error) {
	for _, name := range names {
		err = errors.Join(err, os.MkdirAll(name, 0o700), os.Chown(name, e.host.UID, e.host.GID), os.Chmod(name, 0o700))
	}
	return err
}

// extract unpacks a template over the data directory. Unlike archive/tar, tar keeps the holes that are most of it.
func (e *Engine) extract(ctx context.Context, lowerCase string) error {
	template := filepath.Join(e.host.Pack, "template", lowerCase+".tar")
	c := e.host.Command(ctx, "/bin/tar", "-xf", template, "-b", "2048", "--no-same-owner", "-C", e.data(""))
	c.Dir = e.data("")
	if out, err := c.CombinedOutput(); err != nil {
		return fmt.Errorf("extract %s: %w: %s", template, err, out)
	}
	return filepath.WalkDir(e.data(""), func(name string, _ fs.DirEntry, err error) error {
		// Only the import of a table reads the many SDI files. Temporary files are renewKey's.
		if err != nil || strings.HasSuffix(name, ".sdi") || strings.HasPrefix(filepath.Base(name), ".") {
			return err
		}
		return file.SyncDir(name) // works on files too
	})
}

// renewKey makes the key with which clients without TLS encrypt their passwords. mysqld would take longer.
func (e *Engine) renewKey() error {
	key, err := rsa.GenerateKey(cryptorand.Reader, 2048)
	if err != nil {
		return err
	}
	public, _ := x509.MarshalPKIXPublicKey(&key.PublicKey) // it knows RSA
	write := func(name, kind string, der []byte) error {
		return e.host.WriteFile(e.data(name), bytes.NewReader(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})))
	}
	return errors.Join(write("private_key.pem", "RSA PRIVATE KEY", x509.MarshalPKCS1PrivateKey(key)),
		write("public_key.pem", "PUBLIC KEY", public))
}

func (e *Engine) renewIDs(r record) error {
	auto := strings.NewReader("[auto]\nserver-uuid=" + uuid.NewString() + "\n")
	if err := e.host.WriteFile(e.data("auto.cnf"), auto); err != nil {
		return err
	}
	r.ServerID = 1 + rand.Uint32N(math.MaxUint32)
	return e.writeRecord(r)
}

// prepareData readies the volume for a start.
func (e *Engine) prepareData(ctx context.Context, want engine.Settings) (record, error) {
	r, err := e.readRecord()
	if err != nil {
		return r, err
	}
	dirs := []string{e.host.Run, filepath.Join(e.host.Dir, engine.TempDir), filepath.Join(e.host.Dir, engine.LogsDir)}
	for _, log := range []string{errorLog, slowLog, generalLog} {
		dirs = append(dirs, filepath.Dir(e.textLog(log)))
	}
	switch err := e.makeDirs(dirs...); {
	case err != nil || !r.Unused && !r.Replica:
		return r, err
	case r.Replica:
		return r, e.repairRelayLog()
	}
	lowerCase := "0"
	if want.Parameters[lowerCaseNames] == "1" {
		lowerCase = "1"
	}
	if lowerCase != r.LowerCase {
		r.LowerCase = "" // a mix of both, after a power failure
		if err := e.writeRecord(r); err != nil {
			return r, err
		}
		if err := e.extract(ctx, lowerCase); err != nil {
			return r, err
		}
	}
	r.LowerCase, r.Unused = lowerCase, false
	return r, e.writeRecord(r)
}
