package access

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"eucad/api/service/servicetest"
)

func blockOf(letter string) string { return strings.Repeat(letter, 512<<10) }

func digest(data string) string {
	sum := sha256.Sum256([]byte(data))
	return string(sum[:])
}

func checksum(data string) string { return base64.StdEncoding.EncodeToString([]byte(digest(data))) }

func startSnapshot(c *servicetest.Client, fields string) string {
	return c.REST("ebs", "POST", "/snapshots", `{"VolumeSize": 1, `+fields+`}`).OK().Field("SnapshotId")
}

func putBlock(c *servicetest.Client, id string, n int, letter string) {
	data := blockOf(letter)
	c.REST("ebs", "PUT", fmt.Sprint("/snapshots/", id, "/blocks/", n), data, "X-Amz-Data-Length", fmt.Sprint(len(data)),
		"X-Amz-Checksum", checksum(data), "X-Amz-Checksum-Algorithm", "SHA256").OK()
}

// completeSnapshot claims a number of blocks, and the checksum of the blocks of these letters.
func completeSnapshot(c *servicetest.Client, id string, count int, letters ...string) *servicetest.Response {
	var sums string
	for _, letter := range letters {
		sums += digest(blockOf(letter))
	}
	return c.REST("ebs", "POST", "/snapshots/completion/"+id, "", "X-Amz-ChangedBlocksCount", fmt.Sprint(count),
		"X-Amz-Checksum", checksum(sums))
}

func writeSnapshot(c *servicetest.Client, encrypted bool) string {
	id := startSnapshot(c, fmt.Sprint(`"Encrypted": `, encrypted))
	putBlock(c, id, 0, "a")
	completeSnapshot(c, id, 1, "a").OK()
	return id
}

func firstBlock(c *servicetest.Client, id string) *servicetest.Response {
	token := c.REST("ebs", "GET", "/snapshots/"+id+"/blocks", "").OK().Field("BlockToken")
	r := c.REST("ebs", "GET", "/snapshots/"+id+"/blocks/0?blockToken="+url.QueryEscape(token), "")
	if r.Status == http.StatusOK {
		r.Body = checksum(r.Body) // a failure prints it
	}
	return r
}

func TestCompleteSnapshotVerifiesBlocks(t *testing.T) {
	inSite(t, func(s *authzSite) {
		c, ids := s.Root, []string{}
		for _, fields := range []string{`"Encrypted": false`, `"Encrypted": true`,
			`"ParentSnapshotId": "` + writeSnapshot(c, false) + `"`, `"ParentSnapshotId": "` + writeSnapshot(c, true) + `"`} {
			id := startSnapshot(c, fields)
			putBlock(c, id, 10, "x")
			putBlock(c, id, 10, "b")
			ids = append(ids, id)
		}
		s.Must(s.Stop())
		s.Must(s.Start(s.t.Context()))
		s.settle()
		for _, id := range ids {
			putBlock(c, id, 0, "a") // counts even if the parent has the same
			completeSnapshot(c, id, 5, "a", "b").Fails("ValidationException", "not 5")
			completeSnapshot(c, id, 2, "a", "x").Fails("ValidationException", "checksum")
			completeSnapshot(c, id, 2, "a", "b").OK()
			firstBlock(c, id).OK(checksum(blockOf("a")))
		}
	})
}

func TestDenyCoversDefaultVolumeKey(t *testing.T) {
	inSite(t, func(s *authzSite) {
		plain, encrypted := writeSnapshot(s.Root, false), writeSnapshot(s.Root, true)
		const deny = `"Effect": "Deny", "Action": "kms:*", "Resource": "arn:aws:kms:*:*:key/*"`
		denied := s.Root.AddUser("denied", servicetest.Policy(authzAllowAll, deny))
		viaEC2 := s.Root.AddUser("via-ec2", servicetest.Policy(`"Effect": "Allow", "Action": "ebs:*", "Resource": "*"`,
			deny+`, "Condition": {"StringNotEquals": {"kms:ViaService": "ec2.test-1.amazonaws.com"}}`))
		for range 2 {
			if r := firstBlock(denied, encrypted); !strings.Contains(r.Body, "explicit deny") {
				s.t.Errorf("GetSnapshotBlock = %d %s, want a denial", r.Status, r.Body)
			}
			firstBlock(denied, plain).OK(checksum(blockOf("a")))
			firstBlock(viaEC2, encrypted).OK(checksum(blockOf("a")))
			denied.Query("ec2:CreateVolume", "AvailabilityZone", "test-1a", "SnapshotId", encrypted).Fails("AuthFailure")
			denied.Query("ec2:RunInstances", "ImageId", s.image, "MinCount", "1", "MaxCount", "1").OK()
			s.Root.JSON("kms:DescribeKey", `{"KeyId": "alias/aws/ebs"}`).OK() // creates the key
		}
	})
}

func TestUnusableDefaultKeyBlocksNoDeletion(t *testing.T) {
	inSite(t, func(s *authzSite) {
		s.Root.Query("ec2:ModifyEbsDefaultKmsKeyId", "KmsKeyId", createKey(s.Other, s.Root.Account)).OK()
		if w := s.tryAdmin("DELETE", "/accounts/second", ""); !strings.Contains(w.Body.String(), "default volume") {
			s.t.Fatalf("deleting the owner of a shared key = %s, want a refusal", w.Body)
		}
		s.Root.Query("ec2:ModifyEbsDefaultKmsKeyId", "KmsKeyId", createKey(s.Other)).OK()
		s.admin("DELETE", "/accounts/second", "")
	})
}

func TestDeletedAccountLeavesNoSnapshotBlocks(t *testing.T) {
	inSite(t, func(s *authzSite) {
		id := writeSnapshot(s.Other, false)
		s.Other.Query("ec2:ModifySnapshotAttribute", "SnapshotId", id, "CreateVolumePermission.Add.1.UserId",
			s.Root.Account).OK()
		volume := s.Root.Query("ec2:CreateVolume", "AvailabilityZone", "test-1a", "SnapshotId", id).OK().Field("volumeId")
		s.admin("DELETE", "/accounts/second", "")
		stored := func() bool {
			time.Sleep(3 * time.Minute)
			_, _, err := s.FrontEnd().Disks.Snapshots().Blocks(s.t.Context(), id)
			return err == nil
		}
		if !stored() {
			s.t.Fatal("the blocks are gone while another account's volume needs them")
		}
		s.Root.Query("ec2:DeleteVolume", "VolumeId", volume).OK()
		if stored() {
			s.t.Error("the blocks are still stored")
		}
	})
}
