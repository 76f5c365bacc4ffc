package model

import (
	"encoding/base64"
	"net/url"
	"testing"

	"eucad/scripts/tier"
)

// One account with default quotas adds versions to a launch template, on a small state disk with the restore log.
func TestRecordsOfOneAccountDoNotFillTheDisk(t *testing.T) {
	tier.Require(t, tier.Long)
	t.Parallel()
	c := newCloud(t)
	c.smallDisk(c.front.dir, 80)
	c.boot()
	image, _ := c.importImage("image", patternDisk(1))
	a := c.bob
	a.ec2("CreateLaunchTemplate", "LaunchTemplateName=large",
		"LaunchTemplateData.UserData="+base64.StdEncoding.EncodeToString(randomBytes(1, 16_000)))
	addVersion := func() error {
		form := url.Values{"Action": {"CreateLaunchTemplateVersion"}, "Version": {"2016-11-15"}, "SourceVersion": {"1"},
			"LaunchTemplateName": {"large"}, "LaunchTemplateData.InstanceType": {"t3.micro"}}
		_, err := a.rest("ec2", "POST", "/", []byte(form.Encode()))
		return err
	}
	var err error
	for err == nil {
		err = addVersion()
	}
	c.wantParts(err.Error(), "ResourceLimitExceeded", "store-share")
	c.awaitFinding("eucad account limit bob store-share=N", true)
	c.wantParts(c.eucad("account", "limit", "bob"), "store-mib", "store-write-mib", "store-share")

	c.crash(c.front)
	c.awaitOrphanSearch()
	c.admin.launch(image)
	c.eucad("account", "limit", "bob", "store-share=10")
	c.must(addVersion())
	c.eucad("account", "suspend", "bob")
}
