package model

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"syscall"
	"time"
)

// putEncryptedObject adds an object under a KMS key of the account admin.
func (m *model) putEncryptedObject(key string) *object {
	o := &object{m.admin, m.name(), randomBytes(m.rand.Uint64(), 1+m.rand.IntN(32<<10))}
	m.admin.putUnder(key, bucketOf(m.admin)+"/"+o.key, o.data)
	m.objects = append(m.objects, o)
	return o
}

// restoreWrongThenRight first restores a backup that is older than an account with encrypted data.
func (m *model) restoreWrongThenRight() string {
	m.wantCheckPasses() // and so deleted volumes are gone
	wrong, name := m.backUpStore(), m.name()
	m.eucad("account", "create", name)
	a := m.account(name)
	a.call("s3", "PUT", bucketOf(a), nil)
	a.putSecret("password", name)
	right := m.backUpStore()
	path, data := bucketOf(a)+"/secret", randomBytes(m.rand.Uint64(), 100)
	a.putUnder("alias/aws/s3", path, data)
	m.putEncryptedObject(m.admin.createKey())

	m.front.stop(syscall.SIGKILL)
	m.restoreCloud("--rewind", wrong)
	started := m.coin()
	if started {
		m.start(m.front)
		m.putEncryptedObject(m.admin.createKey())
	}
	m.restoreStore(right, false)
	a.wantObjectData(path, data)
	a.wantSecret("password", name)
	return fmt.Sprint("with a start in between: ", started)
}

// rotateKey loses a rotation with the store, rotates again, and then finds a backup that has the lost one.
func (m *model) rotateKey() string {
	m.wantCheckPasses()
	a := m.admin
	key := a.createKey()
	m.putEncryptedObject(key)
	before := m.backUpStore()
	a.kms("RotateKeyOnDemand", key)
	path := bucketOf(a) + "/" + m.putEncryptedObject(key).key
	after := m.backUpStore()

	m.restoreStore(before, true)
	for _, i := range m.instances {
		i.restored = true
	}
	a.kms("RotateKeyOnDemand", key)
	m.putEncryptedObject(key)
	a.wantFailure(path, "InternalError")
	m.wantError("check --deep", "BAD   object "+path[1:]+" cannot be decrypted")
	m.restoreStore(after, false)
	return key
}

// interruptRestore kills a restore in place. The operator then starts eucad, with or without repeating it.
func (m *model) interruptRestore() string {
	m.wantCheckPasses()
	backup := m.eucad("backup", "--skip-volumes", "--to", m.t.TempDir())
	m.putEncryptedObject(m.admin.createKey())
	m.front.stop(syscall.SIGKILL)
	stages := []string{".restoring-*/eucad.db", "restore-*", "replaced-*/eucad.db", "replaced-*/objects/index.db"}
	stage := stages[m.rand.IntN(len(stages))]
	m.killAtNewFile("front/"+stage, "restore", "--rewind", backup)
	repeated := m.coin()
	if repeated {
		m.restoreCloud("--rewind", backup)
	}
	m.front.rewound = false
	m.start(m.front)
	m.awaitOrphanSearch()
	m.try("restore", "--confirm", "--yes") // the kill may have come before the restore was decided
	return fmt.Sprintf("at %s; repeated: %t", stage, repeated)
}

// killAtNewFile runs a command until the files that match a pattern change, or to its end.
func (c *cloud) killAtNewFile(pattern string, args ...string) {
	before := c.files(pattern)
	cmd := exec.Command(c.binary, append([]string{"--dir", c.front.dir}, args...)...)
	cmd.Env = append(os.Environ(), c.front.env...)
	c.must(cmd.Start())
	exited := make(chan error, 1)
	go func() { exited <- cmd.Wait() }()
	for tick := time.Tick(500 * time.Microsecond); slices.Equal(c.files(pattern), before); <-tick {
		if len(exited) > 0 {
			c.must(<-exited)
			return
		}
	}
	cmd.Process.Kill()
	<-exited
}
