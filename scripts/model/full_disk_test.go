package model

import (
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"

	"eucad/scripts/tier"
)

// addTemplate creates a launch template with so many versions of about 45 KB each, and stops at the first error.
func (a *account) addTemplate(name string, versions int) error {
	_, err := a.tryEC2("CreateLaunchTemplate", "LaunchTemplateName="+name,
		"LaunchTemplateData.UserData="+base64.StdEncoding.EncodeToString(randomBytes(1, 16_000)))
	for n := 1; n < versions && err == nil; n++ {
		_, err = a.tryEC2("CreateLaunchTemplateVersion", "LaunchTemplateName="+name, "SourceVersion=1",
			"LaunchTemplateData.InstanceType=t2.nano")
	}
	return err
}

func (a *account) sendMessage() error {
	return a.tryJSON(nil, "sqs:SendMessage", `"QueueUrl": %q, "MessageBody": %q`, a.queueURL("queue"),
		strings.Repeat("x", 2000))
}

// addData writes to the object index and to the messages database.
func (a *account) addData() {
	a.c.t.Helper()
	a.call("s3", "PUT", "/"+a.Account, nil)
	a.c.must(a.tryJSON(nil, "sqs:CreateQueue", `"QueueName": "queue"`))
	for n := range 20 {
		a.call("s3", "PUT", fmt.Sprintf("/%s/%d", a.Account, n), randomBytes(uint64(n), 2000))
		a.c.must(a.sendMessage())
	}
}

// fillStateDisk has another program take all that is free.
func (c *cloud) fillStateDisk() {
	c.t.Helper()
	f, err := os.OpenFile(c.path("front/other"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	c.must(err)
	defer f.Close()
	for block := make([]byte, 64<<10); err == nil; {
		_, err = f.Write(block)
	}
	if !errors.Is(err, syscall.ENOSPC) {
		c.t.Fatal(err)
	}
}

// restartOnFullDisk stops and kills the front end, whose files' space the other program may take meanwhile.
func (c *cloud) restartOnFullDisk() {
	c.t.Helper()
	for _, signal := range []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL} {
		c.front.stop(signal)
		c.fillStateDisk()
		c.start(c.front)
	}
}

func (c *cloud) deleteAccountNow(name string) {
	c.t.Helper()
	c.eucad("account", "suspend", name)
	c.eucad("account", "delete", "--now", "--yes", name)
	c.await(name+" is gone", func() error {
		if list := c.eucad("account", "list"); strings.Contains(list, name) {
			return errors.New(list)
		}
		return nil
	})
}

func TestStateDiskFullOfRows(t *testing.T) {
	tier.Require(t, tier.Long)
	t.Parallel()
	c := newCloud(t)
	c.smallDisk(c.front.dir, 80)
	image := c.boot().imageForBob()
	a, bob := c.admin, c.bob
	c.eucad("account", "limit", "bob", "unlimited")
	a.addData()
	bob.launch(image)
	c.must(bob.addTemplate("first", 100))
	fill := func(name string) {
		c.wantParts(fmt.Sprint(bob.addTemplate(name, 10_000)), "Unavailable", "disk is full")
	}
	fill("second")
	c.wantParts(fmt.Sprint(c.try("doctor")), "the store's disk", "it is full")
	bob.ec2("DeleteLaunchTemplate", "LaunchTemplateName=first")
	fill("third")

	c.restartOnFullDisk()
	c.deleteAccountNow("bob")
	c.await("another account stores an object", func() error {
		_, err := a.rest("s3", "PUT", "/"+a.Account+"/large", randomBytes(1, 10<<20))
		return err
	})
	c.await("it sends a message", a.sendMessage)
	a.launch(image)
	c.awaitFinding("it is full", false)
	c.eucad("check")
}

func TestStateDiskFullOfOtherFiles(t *testing.T) {
	tier.Require(t, tier.Long)
	t.Parallel()
	c := newCloud(t)
	c.smallDisk(c.front.dir, 128)
	image := c.boot().imageForBob()
	a, bob := c.admin, c.bob
	a.addData()
	bob.addData()
	instance, _ := a.launch(image)
	bob.launch(image)
	log := bob.logStream()
	c.must(log.send(bob, 1))
	c.eucad("account", "limit", "bob", "unlimited")
	tags := []string{"ResourceId.1=" + bob.field("DescribeVpcs", "vpcId")}
	for n := 1; n <= 50; n++ {
		tags = append(tags, fmt.Sprintf("Tag.%d.Key=%d", n, n))
	}
	bob.ec2("CreateTags", tags...)
	for n := range 20 {
		c.must(errors.Join(a.addTemplate(fmt.Sprint("template", n), 1), bob.addTemplate(fmt.Sprint("template", n), 5)))
	}
	backup := c.backUpStore()

	c.restartOnFullDisk()
	c.wantParts(fmt.Sprint(c.try("doctor")), "the store's disk", "it is full")
	a.wantObjectData("/"+a.Account+"/0", randomBytes(0, 2000))
	for n := range 20 {
		c.fillStateDisk()
		c.wantParts(fmt.Sprint(a.addTemplate("more", 1)), "Unavailable", "disk is full")
		_, err := a.rest("s3", "PUT", "/more", nil)
		c.wantParts(fmt.Sprint(err), "ServiceUnavailable", "is full")
		c.wantParts(fmt.Sprint(a.sendMessage()), "is full")
		a.ec2("DeleteLaunchTemplate", fmt.Sprint("LaunchTemplateName=template", n))
		c.fillStateDisk()
		a.call("s3", "DELETE", fmt.Sprintf("/%s/%d", a.Account, n), nil)
	}
	c.fillStateDisk()
	c.must(a.tryJSON(nil, "sqs:PurgeQueue", `"QueueUrl": %q`, a.queueURL("queue")))
	a.call("s3", "DELETE", "/"+a.Account, nil)
	a.ec2("TerminateInstances", "InstanceId.1="+instance)
	a.awaitInstance(instance, "terminated")
	c.fillStateDisk()
	c.deleteAccountNow("bob")

	// The continuous log catches up with what has happened meanwhile.
	c.must(os.Remove(c.path("front/other")))
	c.must(a.addTemplate("more", 1))
	c.awaitFinding("it is full", false)
	c.eucad("check")
	c.awaitLog()
	c.loseStoreOnly()
	c.wantParts(c.restoreAndStart(backup), "from the continuous log")
	if list := c.eucad("account", "list"); strings.Contains(list, "bob") {
		t.Errorf("a restore has brought the account back:\n%s", list)
	}
}

func TestOperatorOnAFullDisk(t *testing.T) {
	tier.Require(t, tier.Long)
	t.Parallel()
	c := newCloud(t)
	c.smallDisk(c.front.dir, 128)
	image, bob := c.boot().imageForBob(), c.bob
	bob.launch(image)
	bob.call("s3", "PUT", "/locked", nil, "X-Amz-Bucket-Object-Lock-Enabled=true")
	bob.call("s3", "PUT", "/locked/k", nil, "X-Amz-Object-Lock-Legal-Hold=ON",
		"Content-MD5=1B2M2Y8AsgTpgAmY7PhCfg==")
	c.fillStateDisk()
	c.wantError("backup --work-dir "+c.t.TempDir()+" --to "+c.path("backups"), "incomplete", "is full")
	c.fillStateDisk()
	c.eucad("account", "lift-locks", "--yes", "bob")
	c.deleteAccountNow("bob")
}
