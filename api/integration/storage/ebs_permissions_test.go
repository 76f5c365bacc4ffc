package storage

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"testing"

	"eucad/api/service/servicetest"
	"eucad/store"
)

func TestEBSPermissions(t *testing.T) {
	const (
		denied = "AccessDeniedException"
		blue   = `{"VolumeSize": 1, "Tags": [{"Key": "team", "Value": "blue"}]}`
		start  = `"Effect": "Allow", "Action": "ebs:StartSnapshot", "Resource": "arn:aws:ec2:test-1::snapshot/*",
			"Condition": {"NumericLessThan": {"ebs:VolumeSize": "2"}}`
	)
	s := servicetest.New(t)
	begin := func(c *servicetest.Client, body string) *servicetest.Response {
		return c.REST("ebs", http.MethodPost, "/snapshots", body)
	}
	complete := func(c *servicetest.Client, id string) *servicetest.Response {
		return c.REST("ebs", http.MethodPost, "/snapshots/completion/"+id, "", "X-Amz-ChangedBlocksCount", "0")
	}
	begin(s.Root.AddUser("untagged", servicetest.Policy(start)), blue).Fails(denied, "ec2:CreateTags")

	u := s.Root.AddUser("blue", servicetest.Policy(start,
		`"Effect": "Allow", "Action": "ec2:CreateTags", "Resource": "*",
			"Condition": {"StringEquals": {"ec2:CreateAction": "StartSnapshot"}}`,
		`"Effect": "Allow", "Action": ["ebs:List*", "ebs:Get*", "ebs:Put*", "ebs:Complete*"], "Resource": "*",
			"Condition": {"StringEquals": {"aws:ResourceTag/team": "blue"}}`,
		`"Effect": "Deny", "Action": "ebs:StartSnapshot", "Resource": "*",
			"Condition": {"StringEquals": {"aws:ResourceTag/team": "red"}}`))
	begin(u, `{"VolumeSize": 2}`).Fails(denied)
	own := begin(u, blue).OK().Field("SnapshotId")
	other := begin(s.Root, `{"VolumeSize": 1, "Tags": [{"Key": "team", "Value": "red"}]}`).OK().Field("SnapshotId")
	u.REST("ebs", http.MethodPut, "/snapshots/"+other+"/blocks/0", "x", "X-Amz-Checksum", "AAAA",
		"X-Amz-Checksum-Algorithm", "SHA256", "X-Amz-Data-Length", "1").Fails(denied, other)
	complete(u, other).Fails(denied, other)
	complete(u, own).OK()
	complete(s.Root, other).OK()

	begin(u, `{"VolumeSize": 1, "ParentSnapshotId": "`+other+`"}`).Fails(denied, other)
	for _, path := range []string{other + "/blocks", other + "/blocks/0?blockToken=AAAA", "snap-0/blocks",
		own + "/changedblocks?firstSnapshotId=" + other, other + "/changedblocks?firstSnapshotId=" + own} {
		u.REST("ebs", http.MethodGet, "/snapshots/"+path, "").Fails(denied)
	}
	if r := u.REST("ebs", http.MethodGet, "/snapshots/"+own+"/blocks", ""); r.Code() == denied {
		t.Errorf("listing the user's own snapshot = %s, want it allowed", r.Body)
	}
}

func TestClientTokenBelongsToItsCaller(t *testing.T) {
	s := servicetest.New(t)
	body := func(token string) string { return `{"VolumeSize": 1, "ClientToken": "` + token + `"}` }
	begin := func(c *servicetest.Client, token string) *servicetest.Response {
		return c.REST("ebs", http.MethodPost, "/snapshots", body(token))
	}
	all := servicetest.Policy(`"Effect": "Allow", "Action": "ebs:*", "Resource": "*"`)
	ann, bob := s.Root.AddUser("ann", all), s.Root.AddUser("bob", all)
	id := begin(ann, "t").OK().Field("SnapshotId")
	begin(ann, "t").OK(id)
	begin(bob, "t").Fails("ConflictException")

	s.Must(s.Write(t.Context(), func(ctx context.Context, tx store.Tx) error { // as 0.8.0 stored it
		hash := fmt.Sprintf("%x", sha256.Sum256([]byte(body("old"))))
		return tx.KeepToken(ctx, s.Root.Account, "StartSnapshot", "old", hash, id)
	}))
	begin(s.Root, "old").OK(id)
	begin(ann, "old").Fails("ConflictException")
}
