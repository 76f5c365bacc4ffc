package model

import (
	"crypto/md5"
	"encoding/base64"
	"testing"
)

// Encrypted objects pass a deep check, and open on another host after a full backup.
func TestEncryptedObjectsSurviveRestore(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	c.useExternalBackend()
	c.start(c.front)
	a := c.account("admin")
	const sse = "X-Amz-Server-Side-Encryption"
	key := randomBytes(1, 32)
	sum := md5.Sum(key)
	customer := []string{sse + "-Customer-Algorithm=AES256",
		sse + "-Customer-Key=" + base64.StdEncoding.EncodeToString(key),
		sse + "-Customer-Key-Md5=" + base64.StdEncoding.EncodeToString(sum[:])}
	large, small := randomBytes(2, 300<<10), []byte("in the index")
	a.call("s3", "PUT", "/bucket", nil)
	a.call("s3", "PUT", "/bucket/large", large, sse+"=AES256")
	a.call("s3", "PUT", "/bucket/small", small, sse+"=AES256")
	a.call("s3", "PUT", "/bucket/customer", large, customer...)
	c.wantParts(c.eucad("check", "--deep"), "content was read and verified", "3 objects")
	backup := c.eucad("backup", "--all", "--to", c.path("backups"))

	s := newCloud(t)
	s.restoreCloud("--key", c.loseFrontEnd(), backup)
	s.start(s.front)
	a = s.account("admin")
	a.wantObjectData("/bucket/large", large)
	a.wantObjectData("/bucket/small", small)
	if err := compareBytes(a.call("s3", "GET", "/bucket/customer", nil, customer...), large); err != nil {
		t.Errorf("/bucket/customer: %v", err)
	}
}
