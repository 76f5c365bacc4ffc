package model

import (
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"eucad/scripts/tier"
	"eucad/store/schema"
	"eucad/store/sql/postgres/pgtest"
	"eucad/store/traffic"
)

// A tenant has items 1 to tenantItems in a queue, a log group and a metric. The first two are encrypted.
type tenant struct {
	*account
	key                string
	queue, log, metric stream
}

const (
	tenantItems  = 24  // enough events for a chunk and some batches
	tenantPoints = 600 // of another metric
)

func (c *cloud) newTenant(name string) *tenant {
	c.eucad("account", "create", name)
	a := c.account(name)
	n := &tenant{a, a.createLogKey(), a.queueStream("queue.fifo"), a.logStream(), a.metricStream()}
	c.must(a.tryJSON(nil, "logs:AssociateKmsKey", `"logGroupName": "group", "kmsKeyId": %q`, n.key))
	c.must(a.tryJSON(nil, "sqs:SetQueueAttributes", `"QueueUrl": %q, "Attributes": {"KmsMasterKeyId": %q}`,
		a.queueURL("queue.fifo"), n.key))
	for _, item := range firstItems(tenantItems) {
		n.send(item)
	}
	var points []string // enough for a chunk
	for minute := range tenantPoints {
		points = append(points, fmt.Sprintf(`{"MetricName": "Long", "Timestamp": %d, "Value": %v}`,
			time.Now().Unix()-60*int64(minute), math.Sqrt(float64(minute))))
	}
	c.must(a.tryJSON(nil, "monitoring:PutMetricData", `"Namespace": "Test", "MetricData": [%s]`,
		strings.Join(points, ",")))
	return n
}

func (a *account) createLogKey() string {
	key := a.createKey()
	policy := `{"Statement": [{"Effect": "Allow", "Action": "kms:*", "Resource": "*", "Principal":
		{"AWS": "` + a.Account + `", "Service": "logs.` + region + `.amazonaws.com"}}]}`
	a.call("kms", "POST", "/", fmt.Appendf(nil, `{"KeyId": %q, "Policy": %q}`, key, policy),
		"X-Amz-Target=TrentService.PutKeyPolicy", "Content-Type=application/x-amz-json-1.1")
	return key
}

func firstItems(n int) (items []int) {
	for item := range n {
		items = append(items, item+1)
	}
	return items
}

func (n *tenant) send(item int) {
	n.c.must(errors.Join(n.queue.send(n.account, item), n.log.send(n.account, item), n.metric.send(n.account, item)))
}

func (n *tenant) deleteQueueAndGroup() {
	n.c.must(n.tryJSON(nil, "sqs:DeleteQueue", `"QueueUrl": %q`, n.queueURL("queue.fifo")))
	n.c.must(n.tryJSON(nil, "logs:DeleteLogGroup", `"logGroupName": "group"`))
}

// takeMessages empties a queue.
func (a *account) takeMessages(queue string) (items []int) {
	for {
		var out struct {
			Messages []struct{ Body, ReceiptHandle string }
		}
		a.c.must(a.tryJSON(&out, "sqs:ReceiveMessage", `"QueueUrl": %q, "MaxNumberOfMessages": 10,
			"VisibilityTimeout": 600`, a.queueURL(queue)))
		if len(out.Messages) == 0 {
			return items
		}
		for _, m := range out.Messages {
			item, _ := itemIn(m.Body)
			items = append(items, item)
			a.c.must(a.tryJSON(nil, "sqs:DeleteMessage", `"QueueUrl": %q, "ReceiptHandle": %q`, a.queueURL(queue),
				m.ReceiptHandle))
		}
	}
}

// wantItems takes the messages, and reads the logs and the metric.
func (n *tenant) wantItems(messages, telemetry int) {
	n.c.t.Helper()
	want := func(what string, got []int, count int) {
		n.c.t.Helper()
		if !slices.Equal(got, firstItems(count)) {
			n.c.t.Errorf("the %s of %s has %v, want items 1 to %d", what, n.Name, got, count)
		}
	}
	want("queue", n.takeMessages("queue.fifo"), messages)
	want("log group", n.log.read(n.account), telemetry)
	want("metric", slices.Sorted(slices.Values(n.metric.read(n.account))), telemetry)
	var long any
	n.c.must(n.tryJSON(&long, "monitoring:GetMetricStatistics", `"Namespace": "Test", "MetricName": "Long",
		"Statistics": ["SampleCount"], "Period": 86400, "StartTime": %d, "EndTime": %d`,
		time.Now().Add(-20*time.Hour).Unix(), time.Now().Add(time.Hour).Unix()))
	n.c.wantParts(fmt.Sprint(long), fmt.Sprint("SampleCount:", tenantPoints))
}

// awaitUpkeep restarts the front end, whose loops would otherwise take minutes, and waits for their effect on SQLite.
func (c *cloud) awaitUpkeep(what string, done func() bool) {
	c.front.stop(syscall.SIGTERM)
	c.startLeading()
	c.await(what, func() error {
		if len(c.files("front/eucad.db")) > 0 && !done() {
			return errors.New("not yet")
		}
		return nil
	})
}

func (c *cloud) startLeading() *cloud {
	c.start(c.front)
	c.await("the front end leads", func() error { _, err := c.try("account", "list"); return err })
	return c
}

// awaitChunks waits until the object store has a part of each tenant's logs.
func (c *cloud) awaitChunks(tenants int) {
	c.awaitUpkeep("logs are archived", func() bool {
		ids, _ := schema.Telemetry().Archived(c.front.dir)
		return len(ids) >= tenants
	})
}

// awaitSwept waits until nothing is left of the queue and the log group, not even their chunks.
func (n *tenant) awaitSwept() {
	c := n.c
	c.awaitUpkeep("deleted data is swept", func() bool {
		for _, l := range schema.Traffic() {
			all, err := l.Selections(c.front.dir)
			c.must(err)
			for s := range all {
				if s.Account == n.Account && s.ID != "" {
					return false
				}
			}
		}
		return true
	})
	c.awaitPurge()
}

// awaitPurge has the object store drop the deleted chunks.
func (c *cloud) awaitPurge() {
	for _, file := range c.files("front/telemetry.db") {
		c.editDatabase(file, `UPDATE traffic_chunk SET deleted = 1 WHERE deleted > 0`)
	}
	c.awaitUpkeep("deleted chunks are purged", func() (done bool) {
		c.must(schema.Telemetry().ReadFile(c.front.dir, func(rx traffic.Rx) error {
			return rx.Row(`SELECT NOT EXISTS (SELECT 1 FROM traffic_chunk WHERE deleted > 0)`).Scan(&done)
		}))
		return done
	})
}

func (c *cloud) backUpAll() string {
	return c.eucad("backup", "--all", "--snapshot-volumes", "--to", c.path("backups"))
}

func TestRestoreRefillsDeletedQueuesAndLogGroups(t *testing.T) {
	t.Parallel()
	testRefill(newCloud(t).startLeading())
}

func TestRestoreOneDatabase(t *testing.T) {
	t.Parallel()
	testRestoreOneDatabase(newCloud(t).startLeading())
}

func TestRestoreDeletedItems(t *testing.T) {
	t.Parallel()
	testRestoreDeletedItems(newCloud(t).boot())
}

func TestRestoreDeletedInPostgres(t *testing.T) {
	tier.Require(t, tier.Postgres)
	t.Parallel()
	for name, test := range map[string]func(*cloud){
		"refill": testRefill, "database": testRestoreOneDatabase, "items": testRestoreDeletedItems,
	} {
		t.Run(name, func(t *testing.T) {
			c := newCloud(t).boot()
			c.eucad("database", "migrate", "--to", pgtest.URL(t))
			c.awaitOrphanSearch()
			test(c)
		})
	}
}

func testRefill(c *cloud) {
	careless, other, deleted := c.newTenant("careless"), c.newTenant("other"), c.newTenant("deleted")
	c.awaitChunks(3)
	backup := c.backUpAll()
	c.eucad("account", "delete", "--now", "--yes", "deleted")
	careless.deleteQueueAndGroup()
	careless.awaitSwept()
	other.send(tenantItems + 1)
	other.takeMessages("queue.fifo")

	c.restoreAndStart("--rewind", backup)
	careless.wantItems(tenantItems, tenantItems)
	deleted.wantItems(tenantItems, tenantItems)
	other.wantItems(0, tenantItems+1)
	c.wantCheckPasses()
}

func testRestoreOneDatabase(c *cloud) {
	n := c.newTenant("alice")
	c.awaitChunks(1)
	backup := c.backUpAll()
	n.send(tenantItems + 1)
	newer := map[string]*account{"the newer user": n.addAdministrator("newer")}
	c.must(n.tryJSON(nil, "logs:DeleteLogStream", `"logGroupName": "group", "logStreamName": "stream"`))
	c.awaitPurge()

	c.front.stop(syscall.SIGTERM)
	for _, file := range c.files("front/telemetry.db") {
		c.must(os.Truncate(file, 10_000))
		c.wantError("check", "eucad restore --database-only telemetry")
	}
	c.wantError("restore --database-only store "+backup, "must be messages or telemetry")
	c.wantError("restore --database-only= "+backup, "is empty")
	c.killAtNewFile("front/backups/.item-*/telemetry.db", "restore", "--database-only", "telemetry", backup)
	c.wantParts(c.restoreAndStart("--database-only", "telemetry", backup), "The one that it replaced is in")
	n.wantItems(tenantItems+1, tenantItems)
	n.send(tenantItems + 1)

	c.restoreAndStart("--database-only", "messages", backup)
	n.wantItems(tenantItems, tenantItems+1)
	c.wantAccess(newer, true)
	c.wantCheckPasses()
}

func testRestoreDeletedItems(c *cloud) {
	n := c.newTenant("alice")
	a, data := n.account, randomBytes(1, 200<<10)
	base, _ := c.importImage("plain", patternDisk(seedImage))
	c.admin.ec2("DisableImageBlockPublicAccess")
	c.admin.ec2("ModifyImageAttribute", "ImageId="+base, "LaunchPermission.Add.1.Group=all")
	instance, volumes := a.launch(base, "BlockDeviceMapping.1.DeviceName="+rootDevice,
		"BlockDeviceMapping.1.Ebs.Encrypted=true", "BlockDeviceMapping.1.Ebs.KmsKeyId="+n.key)
	c.writeSeed(volumes[rootDevice], instance, 10)
	image := a.ec2("CreateImage", "InstanceId="+instance, "Name=golden", "NoReboot=true").ImageID
	ofImage := a.awaitImage(image, "available")[rootDevice]
	c.writeSeed(volumes[rootDevice], instance, 20)
	snapshot := a.putSnapshot(patternDisk(30), false)
	a.awaitSnapshot(snapshot, "completed")
	a.ec2("CreateTags", "ResourceId.1="+snapshot, "Tag.1.Key=team", "Tag.1.Value=red")
	a.ec2("ModifySnapshotAttribute", "SnapshotId="+snapshot, "CreateVolumePermission.Add.1.Group=all")
	a.secrets("CreateSecret", `"Name": "password", "SecretString": "precious"`)
	a.putSecret("parameter", "valuable")
	a.createZone("restored")
	a.call("s3", "PUT", "/owned", nil)
	a.call("s3", "PUT", "/owned/public", nil)
	a.putUnder(n.key, "/owned/object", data)
	a.makePublic("owned")
	revoked := map[string]*account{"the root key": a, "the user": a.addAdministrator("user")}
	other := c.newTenant("other")
	c.awaitChunks(2)
	c.awaitOrphanSearch()
	backup := c.backUpAll()
	other.send(tenantItems + 1)

	wantBack := func() {
		c.t.Helper()
		n.wantItems(tenantItems, tenantItems)
		n.awaitImage(image, "available")
		n.wantSnapshot(ofImage, patternDisk(seedImage, 10))
		n.wantSnapshot(snapshot, patternDisk(30))
		c.wantParts(n.field("DescribeSnapshots", "value", "SnapshotId.1="+snapshot), "red")
		c.wantParts(n.secrets("GetSecretValue", `"SecretId": "password"`), "precious")
		_, err := other.tryEC2("DescribeSnapshots", "SnapshotId.1="+snapshot)
		c.wantParts(fmt.Sprint(err), "NotFound")
		var queue struct{ Attributes map[string]string }
		c.must(n.tryJSON(&queue, "sqs:GetQueueAttributes", `"QueueUrl": %q, "AttributeNames": ["All"]`,
			n.queueURL("queue.fifo")))
		if policy := queue.Attributes["Policy"]; policy != "" {
			c.t.Errorf("the queue has the policy %s", policy)
		}
		c.wantCheckPasses()
	}
	c.wantError("restore --queue queue.fifo "+backup, "several queues", a.arnOf("sqs", "queue.fifo"))
	c.wantError("restore --queue "+a.arnOf("sqs", "queue.fifo")+" "+backup, "replaces nothing")
	c.wantError("restore --account alice "+backup, "replaces nothing")
	c.wantError("restore --secret misspelled "+backup, `has no secret "misspelled"`)
	c.wantError("restore --secret= "+backup, "--secret is empty")
	c.wantError("restore --secret password --image golden "+backup, "cannot be combined")
	a.ec2("DeregisterImage", "ImageId="+image)
	a.ec2("DeleteSnapshot", "SnapshotId="+ofImage)
	a.ec2("DeleteSnapshot", "SnapshotId="+snapshot)
	a.secrets("DeleteSecret", `"SecretId": "password", "ForceDeleteWithoutRecovery": true`)
	n.deleteQueueAndGroup()
	for option, id := range map[string]string{"--image": "golden", "--snapshot": snapshot, "--secret": "password",
		"--queue": a.arnOf("sqs", "queue.fifo"), "--log-group": a.arnOf("logs", "log-group:group")} {
		c.restoreCloud(option, id, backup)
	}
	wantBack()

	c.eucad("account", "delete", "--now", "--yes", "alice")
	c.admin.ec2("DeregisterImage", "ImageId="+base, "DeleteAssociatedSnapshots=true")
	for _, file := range c.files("front/images/[0-9a-f]*") { // the collector would wait for an hour
		c.must(os.Remove(file))
	}
	c.eucad("restore", "--image", base, backup)
	c.wantError("restore --secret password "+backup, "--account "+a.Account)
	other.call("s3", "PUT", "/owned", nil)
	c.wantError("restore --account alice "+backup, "the name of the bucket owned", "--partial")
	other.call("s3", "DELETE", "/owned", nil)
	report := n.restoreAccount(backup)
	c.wantParts(report, "  instance: 1", "enable it: "+n.key)
	c.wantAccess(revoked, false)
	wantBack()
	n.wantSecret("parameter", "valuable")
	n.wantObjectData("/owned/object", data)
	n.wantPublic("/owned/public", false)
	_, err := n.tryEC2("DescribeImages", "ImageId.1="+base)
	c.wantParts(fmt.Sprint(err), "NotFound")
	c.admin.wantSnapshot(c.admin.awaitImage(base, "available")[rootDevice], patternDisk(seedImage))
	instance, _ = n.launch(image)
	n.attach(returnedVolume(report, volumes[rootDevice]), instance, "/dev/sdf")
	c.wantVolume(returnedVolume(report, volumes[rootDevice]), instance, patternDisk(seedImage, 10, 20))
	other.wantItems(tenantItems+1, tenantItems+1)
}

// restoreAccount also does what the report asks for.
func (n *tenant) restoreAccount(backup string) (report string) {
	report = n.c.eucad("restore", "--account", n.Name, backup)
	n.account = n.c.account(n.Name)
	n.c.wantParts(fmt.Sprint(n.queue.send(n.account, 0)), "suspended")
	n.c.eucad("account", "resume", n.Name)
	n.kms("EnableKey", n.key)
	return report
}

func returnedVolume(report, original string) string {
	return regexp.MustCompile(original + `.* returns as (vol-\w+)|$`).FindStringSubmatch(report)[1]
}

func TestRestoreOfARecycledImage(t *testing.T) {
	tier.Require(t, tier.Long)
	t.Parallel()
	c := newCloud(t)
	a := c.startWithBucket()
	c.eucad("recycle-bin", "set", "--clients")
	image, content := c.importImage("plain", patternDisk(seedImage))
	a.ec2("DeregisterImage", "ImageId="+image, "DeleteAssociatedSnapshots=true")
	c.wantParts(c.eucad("recycle-bin", "list"), image)
	c.eucad("restore", "--image", image, c.backUpAll())
	a.wantSnapshot(a.awaitImage(image, "available")[rootDevice], content)
	c.wantCheckPasses()
}

func TestRestoreOfUnreadableItems(t *testing.T) {
	tier.Require(t, tier.Long)
	t.Parallel()
	c := newCloud(t)
	a := c.startWithBucket()
	c.eucad("account", "create", "bob")
	bob := c.account("bob")
	a.secrets("CreateSecret", `"Name": "password", "SecretString": "precious", "KmsKeyId": "`+bob.createSharedKey(a)+`"`)
	snapshot := bob.putSnapshot(patternDisk(30), false)
	backup := c.backUpAll()
	a.secrets("DeleteSecret", `"SecretId": "password", "ForceDeleteWithoutRecovery": true`)
	c.eucad("account", "delete", "--now", "--yes", "bob")
	c.eucad("account", "create", "bob")
	c.wantError("restore --secret password "+backup, "was deleted, so its data cannot be decrypted")

	c.wantCheckPasses() // the blocks are collected
	for _, name := range c.files("backups/*/*") {
		c.must(os.RemoveAll(name))
	}
	c.wantError("restore --account bob "+backup, "--partial")
	c.wantParts(c.eucad("restore", "--account", "bob", "--partial", backup),
		"MISSING: the backup lacks the data of "+snapshot)
	c.eucad("account", "resume", "recovered-"+bob.Account)
	c.account(bob.Account).awaitSnapshot(snapshot, "error")
	c.eucad("restore", "--secret", "password", backup) // its key is back
}

func TestRestoreAccountOfReleasedBackup(t *testing.T) {
	tier.Require(t, tier.Long)
	t.Parallel()
	c, m := unpackRelease(t, releases[slices.IndexFunc(releases, func(r release) bool { return r.services })])
	c.rewritePacks(c.dir, encryptPack)
	c.startAndRejoin(m)
	backup := c.files("backup/full/*.backup")[0]
	c.resumeDeletions()
	c.eucad("account", "delete", "--now", "--yes", "admin")
	report := c.eucad("restore", "--account", "admin", backup)
	c.eucad("account", "resume", "admin")
	a := c.account("admin")
	for _, key := range regexp.MustCompile(`arn:aws:kms:\S+`).FindAllString(report, -1) {
		a.kms("EnableKey", key)
	}
	for path, o := range m.Objects {
		a.wantObjectData(path, pattern(o.Seed, o.Size))
	}
	a.awaitVolume(returnedVolume(report, m.Root), "available")
	a.wantSnapshot(a.snapshotOf(returnedVolume(report, m.Root)), patternDisk(m.Volumes[m.Root]...))
	c.wantParts(a.secrets("GetSecretValue", `"SecretId": "secret"`), secureString)
	wantTraffic := func() {
		var events any
		c.must(a.tryJSON(&events, "logs:GetLogEvents", `"logGroupName": "group", "logStreamName": "stream"`))
		c.wantParts(fmt.Sprint(events), itemText(storedItem))
		c.wantParts(fmt.Sprint(a.takeMessages("queue")), fmt.Sprint([]int{storedItem}))
		c.wantCheckPasses()
	}
	wantTraffic()
	c.restoreAndStart("--database-only", "messages", backup)
	c.restoreAndStart("--database-only", "telemetry", backup)
	wantTraffic()
}

// The front end is killed at one commit after another, and then lacks space, until the restore succeeds.
func TestRestoreAccountIsRepeatable(t *testing.T) {
	tier.Require(t, tier.Long)
	t.Parallel()
	c := newCloud(t)
	c.must(os.Mkdir(c.front.dir, 0o711))
	if err := syscall.Mount("tmpfs", c.front.dir, "tmpfs", 0, "size=512m,mode=711"); err != nil {
		tier.Missing(t, "a small file system needs root: %v", err)
	}
	defer syscall.Unmount(c.front.dir, syscall.MNT_DETACH)
	c.enableCrashes(c.front)
	c.startLeading()
	n, data := c.newTenant("alice"), randomBytes(1, 200<<10)
	snapshot := n.putSnapshot(patternDisk(30), true)
	n.call("s3", "PUT", "/owned", nil)
	n.putUnder(n.key, "/owned/object", data)
	c.awaitChunks(1)
	backup := c.backUpAll()
	repeatUntilRestored := func(attempt func(round int)) {
		c.eucad("account", "delete", "--now", "--yes", "alice")
		round := 0
		for ; !strings.Contains(c.eucad("account", "list"), "alice"); round++ {
			if attempt(round); round > 200 {
				t.Fatal("the restore never succeeds")
			}
		}
		if t.Log("attempts:", round); round < 3 {
			t.Error("too few attempts have failed")
		}
		c.eucad("account", "resume", "alice")
		n.account = c.account("alice")
		n.kms("EnableKey", n.key)
		n.wantItems(tenantItems, tenantItems)
		n.wantSnapshot(snapshot, patternDisk(30))
		n.wantObjectData("/owned/object", data)
		c.wantCheckPasses()
	}
	repeatUntilRestored(func(round int) {
		c.must(os.WriteFile(c.path("armed"), fmt.Append(nil, 1+3*round), 0o600))
		c.must(os.Rename(c.path("armed"), c.path("front.crash")))
		_ = exec.Command(c.binary, "--dir", c.front.dir, "restore", "--account", "alice", backup).Run()
		c.front.stop(syscall.SIGKILL)
		c.must(os.Remove(c.path("front.crash")))
		c.startLeading()
	})
	repeatUntilRestored(func(round int) {
		filler, err := os.Create(c.path("front/filler"))
		var disk syscall.Statfs_t
		c.must(errors.Join(err, os.Remove(filler.Name()), syscall.Statfs(c.front.dir, &disk)))
		defer filler.Close()
		c.must(syscall.Fallocate(int(filler.Fd()), 0, 0, int64(disk.Bavail)*disk.Bsize-int64(round*round)<<20))
		if _, err := c.try("restore", "--account", "alice", backup); err != nil {
			c.wantParts(err.Error(), "space")
		}
	})
}
