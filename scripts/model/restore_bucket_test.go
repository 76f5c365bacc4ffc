package model

import (
	"fmt"
	"testing"
)

// The deleted object is the cloud's newest, which must not make the backup look newer than the object index.
func TestDeletedBucketReturnsPrivate(t *testing.T) {
	t.Parallel()
	for _, size := range []int{4, 50 << 10} { // in the index, and in a file
		t.Run(fmt.Sprint(size, " bytes"), func(t *testing.T) {
			t.Parallel()
			c, data := newCloud(t), randomBytes(1, size)
			a := c.startWithBucket()
			a.call("s3", "PUT", "/bucket/object", data)
			a.makePublic("bucket")
			backup := c.eucad("backup", "--all", "--to", c.path("backups"))
			a.call("s3", "DELETE", "/bucket/object", nil)
			a.call("s3", "DELETE", "/bucket", nil)
			c.restoreAndStart(backup)
			a.wantObjectData("/bucket/object", data)
			a.wantPublic("/bucket/object", false)
		})
	}
}
