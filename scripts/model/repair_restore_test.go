package model

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"eucad/scripts/tier"
	"eucad/store/sql/sqlite"
)

// loseStore stops the front end, and deletes its store and its local log.
func (c *cloud) loseStore() {
	c.loseStoreOnly()
	c.must(os.RemoveAll(c.path("front/backups/log")))
}

// loseStoreOnly leaves the log.
func (c *cloud) loseStoreOnly() {
	c.front.stop(syscall.SIGTERM)
	for _, name := range append(c.files("front/eucad.db-*"), c.path("front/eucad.db")) {
		c.must(os.RemoveAll(name))
	}
}

func (c *cloud) damageBlobs() {
	for _, name := range c.files("front/objects/blobs/*/*") {
		c.flipByte(name)
	}
}

func (a *account) wantRepairMessage(snapshot string, want bool) {
	a.c.t.Helper()
	body, err := a.tryEC2("DescribeSnapshots", "SnapshotId.1="+snapshot)
	if bytes.Contains(body, []byte("with zeros")) != want || err != nil {
		a.c.t.Errorf("the snapshot is %s, %v; want the repair's message: %v", body, err, want)
	}
}

func TestRestoreRemembersRepair(t *testing.T) {
	tier.Require(t, tier.Long)
	t.Parallel()
	for _, lost := range []bool{false, true} {
		t.Run(fmt.Sprint("lost=", lost), func(t *testing.T) {
			t.Parallel()
			c := newCloud(t)
			a := c.startWithBucket()
			content := disk{gib: 1}.write(0, randomBytes(1, blockSize))
			id := a.putSnapshot(content, false)
			displaced := c.backUpAll()
			c.restoreAndStart("--rewind", c.backUpStore()) // this one loses nothing
			intact, records := c.backUpAll(), c.backUpStore()
			c.damageBlobs()
			c.eucad("storage", "repair", "snapshots", "--yes")
			if lost {
				c.loseStore()
			}
			c.restoreAndStart("--rewind", records)
			a.wantRepairMessage(id, true)
			c.backUpAll()
			c.wantParts(c.eucad("backup", "prune", "--yes", "--keep-last=1", c.path("backups")), displaced, "backups kept: 2")
			c.restoreAndStart(intact)
			a.wantSnapshot(id, content)
			a.wantRepairMessage(id, false)
		})
	}
}

func TestRepairOfLockedAndRecycledSnapshots(t *testing.T) {
	tier.Require(t, tier.Long)
	t.Parallel()
	c := newCloud(t)
	a := c.startWithBucket()
	content := disk{gib: 1}.write(0, randomBytes(1, blockSize))
	locked, recycled := a.putSnapshot(content, false), a.putSnapshot(content.write(0, []byte("other")), false)
	a.ec2("LockSnapshot", "SnapshotId="+locked, "LockMode=governance", "LockDuration=1")
	a.call("rbin", "POST", "/rules", []byte(`{"ResourceType": "EBS_SNAPSHOT",
		"RetentionPeriod": {"RetentionPeriodValue": 1, "RetentionPeriodUnit": "DAYS"}}`), "Content-Type=application/json")
	a.ec2("DeleteSnapshot", "SnapshotId="+recycled)
	full := c.backUpAll()
	c.damageBlobs()
	c.wantFailure("lock keeps the damaged blocks of "+locked, "storage", "repair", "snapshots", "--yes")
	if _, err := a.readSnapshot(locked); err == nil {
		t.Error("the locked snapshot's damaged block is readable")
	}
	a.ec2("RestoreSnapshotFromRecycleBin", "SnapshotId="+recycled)
	a.wantRepairMessage(recycled, true)
	c.restoreAndStart(full)
	a.wantSnapshot(locked, content)
}

func TestRepairDryRunMigratesNothing(t *testing.T) {
	tier.Require(t, tier.Long)
	t.Parallel()
	c, _ := unpackRelease(t, release{commit: "9ad16c91"})
	sums := func() string {
		return c.run("sh", "-c", `find "$0" -type f ! -name eucad.lock -exec cksum {} + | sort`, c.front.dir)
	}
	before := sums()
	c.eucad("storage", "repair", "messages", "--dry-run")
	c.eucad("storage", "repair", "telemetry", "--dry-run")
	if after := sums(); after != before {
		t.Errorf("the files were\n%s\nand are\n%s", before, after)
	}
}

func (a *account) wantQueueLength(queue string, n int) {
	a.c.t.Helper()
	if got, err := a.peek(queue); len(got) != n || err != nil {
		a.c.t.Errorf("%s has %v, %v; want %d messages", queue, got, err, n)
	}
}

func TestWrongKeyDoesNotCostTheMessages(t *testing.T) {
	tier.Require(t, tier.Long)
	t.Parallel()
	c := newCloud(t)
	a := c.startWithBucket()
	a.sendItems(a.queueStream("queue"), 3)
	records := c.backUpStore()
	c.front.stop(syscall.SIGTERM)
	c.must(os.WriteFile(c.path("front/eucad.db.key"), randomBytes(1, 32), 0o600))
	for _, command := range []string{"check", "storage repair messages --yes", "storage accept messages --yes"} {
		c.wantFailure("eucad.db.key does not decrypt", strings.Fields(command)...)
	}
	c.restoreAndStart("--take-over", records)
	a.wantQueueLength("queue", 3)
}

func TestRepairOfDatabaseThatRestoreSetAside(t *testing.T) {
	tier.Require(t, tier.Long)
	t.Parallel()
	c := newCloud(t)
	a := c.startWithBucket()
	a.sendItems(a.queueStream("queue"), 3)
	records := c.backUpStore()
	a.sendItems(a.queueStream("newer"), 2)
	c.front.stop(syscall.SIGTERM)
	var page int
	c.must(c.inDatabase("messages.db", func(db *sqlite.Conn) error {
		return db.Row(`SELECT rootpage FROM sqlite_schema WHERE name = 'sqs_backlog'`).Scan(&page)
	}))
	c.editFile(c.path("front/messages.db"), func(b []byte) []byte {
		clear(b[(page-1)*4096:][:4096])
		return b
	})
	c.wantParts(c.eucad("restore", "--dry-run", records), "eucad storage repair messages before")
	c.wantParts(c.restoreCloud(records), "messages.db* back", "eucad storage repair messages")
	for _, name := range c.files("front/replaced-*/messages.db*") {
		c.must(os.Rename(name, c.path("front", filepath.Base(name))))
	}
	c.eucad("storage", "repair", "messages", "--yes")
	c.start(c.front)
	a.wantQueueLength("queue", 3)
	a.wantQueueLength("newer", 2)
	c.eucad("check", "--deep")
}

func TestOperatorCallsKeepTheirParametersInACrash(t *testing.T) {
	tier.Require(t, tier.Long)
	t.Parallel()
	c := newCloud(t)
	a := c.startWithBucket()
	c.eucad("account", "create", "alice")
	records := c.backUpStore()
	for _, call := range [][2]string{
		{"ca replace hosts", "ReplaceCA.*kind=hosts"},
		{"recycle-bin set --period 2d", "SetSafetyNet.*period="},
		{"automation hold --reason move", "HoldAutomation.*reason=move"},
		{"storage repair objects --yes", "RepairStorage.*name=objects"},
		{"account revoke-sessions alice", "RevokeSessions.*name=alice"}, {"account close --yes alice", "CloseAccount.*name="},
	} {
		a.ec2("DescribeRegions") // the trail's writer pauses after this event
		c.eucad(strings.Fields(call[0])...)
		c.crash(c.front)
		c.wantOutput("audit --changes", ".*"+call[1]+".*")
	}
	c.loseStore()
	c.wantParts(c.eucad("restore", records), "all are held: admin, alice.")
	c.start(c.front)
	c.wantError("restore --confirm", "RevokeSessions name=alice")
}

func TestObjectSharesLeaveSpaceForMessages(t *testing.T) {
	tier.Require(t, tier.Long)
	t.Parallel()
	c := newCloud(t)
	c.must(os.MkdirAll(c.front.dir, 0o700))
	if err := syscall.Mount("tmpfs", c.front.dir, "tmpfs", 0, "size=256m,mode=711"); err != nil {
		tier.Missing(t, "a small file system needs root: %v", err)
	}
	t.Cleanup(func() { syscall.Unmount(c.front.dir, syscall.MNT_DETACH) })
	a, data := c.startWithBucket(), randomBytes(1, 2<<20)
	queue := a.queueStream("queue")
	for n := range 8 {
		name := fmt.Sprint("tenant", n)
		c.eucad("account", "create", name)
		tenant := c.account(name)
		tenant.call("s3", "PUT", "/"+name, nil)
		for key, err := 0, error(nil); err == nil; key++ {
			_, err = tenant.rest("s3", "PUT", fmt.Sprintf("/%s/%d", name, key), data)
		}
	}
	c.must(queue.send(a, 0))
}
