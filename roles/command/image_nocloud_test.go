package command

import (
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"eucad/api/admin"
)

func TestPullRecordsSeedAndUser(t *testing.T) {
	c, mirror := newCloud(t), t.TempDir()
	const file = "al2023-kvm-2023.6.20250101.0-kernel-6.1-x86_64.xfs.gpt.qcow2"
	dir := filepath.Join(mirror, "cdn.amazonlinux.com/al2023/os-images/latest/kvm")
	writeImageFile(t, dir, file, "disk")
	writeImageFile(t, dir, "SHA256SUMS", fmt.Sprintf("%x  %s\n", sha256.Sum256([]byte("disk")), file))
	pull := func(more ...string) string {
		return c.eucad(append([]string{"image", "pull", "amazon-linux-2023", "--quiet", "--mirror", mirror}, more...)...)
	}
	without := pull("--catalog", writeImageFile(t, mirror, "catalog.json",
		strings.ReplaceAll(c.eucad("image", "catalog", "--json"), `"nocloud": true`, `"nocloud": false`)))
	if with, again := pull(), pull(); with == without || again != with {
		t.Errorf("pulled %s without a seed, and then %s and %s", without, with, again)
	}
	var published []admin.PublishedImage
	err := admin.NewClient(c.dir).Call(t.Context(), "GET", admin.PublishedImagesPath, &published)
	if err != nil || len(published) != 2 {
		t.Fatalf("%+v, %v", published, err)
	}
	for _, m := range published {
		if m.SSHUser != "ec2-user" || m.ImdsSupport != "v2.0" || m.NoCloud == (m.ID == strings.TrimSpace(without)) {
			t.Errorf("published %+v", m)
		}
	}
}

// Two entries publish the same file, under the two names by which configurations look for it.
func TestPullAmazonLinux2(t *testing.T) {
	c, mirror := newCloud(t), t.TempDir()
	const file = "amzn2-kvm-2.0.20250915.0-x86_64.xfs.gpt.qcow2"
	dir := filepath.Join(mirror, "cdn.amazonlinux.com/os-images/latest/kvm")
	writeImageFile(t, dir, file, "disk")
	writeImageFile(t, dir, "SHA256SUMS", fmt.Sprintf("%x  %s\n", sha256.Sum256([]byte("disk")), file))
	for _, kernel := range []string{"", "-kernel-5.10"} {
		id := strings.TrimSpace(c.eucad("image", "pull", "amazon-linux-2"+kernel, "--quiet", "--mirror", mirror))
		for _, form := range []string{
			"DescribeImages&Owner.1=amazon&Filter.1.Name=name&Filter.1.Value.1=amzn2-ami%s-hvm-2.0.*-x86_64-gp2",
			"RunInstances&MinCount=1&MaxCount=1&ImageId=resolve:ssm:/aws/service/ami-amazon-linux-latest/" +
				"amzn2-ami%s-hvm-x86_64-gp2",
		} {
			if _, got := c.ec2("Action=" + fmt.Sprintf(form, kernel)); !strings.Contains(got, "<imageId>"+id+"<") {
				t.Errorf("%s: %s, want %s", form, got, id)
			}
		}
	}
}
