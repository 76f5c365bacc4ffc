package ebs

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"net/http"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"eucad/api/diskkey"
	"eucad/api/query"
	"eucad/store"
	"eucad/store/block"
	"eucad/store/cloud"
)

// Bounds of EBS's, in minutes, for how long a snapshot waits for its next block.
const (
	leastTimeout, usualTimeout, mostTimeout = 10, 60, 4320
)

const maxClientToken = 255

type tag struct{ Key, Value string }

type startInput struct {
	VolumeSize       int64 // GiB
	ParentSnapshotId string
	Tags             []tag
	Description      string
	ClientToken      string
	Encrypted        *bool
	KmsKeyArn        string
	Timeout          int64 // minutes
}

type startOutput struct {
	Description      string `json:",omitempty"`
	SnapshotId       string
	OwnerId          string
	Status           string
	StartTime        float64
	VolumeSize       int64
	BlockSize        int64
	Tags             []tag  `json:",omitempty"`
	ParentSnapshotId string `json:",omitempty"`
	KmsKeyArn        string `json:",omitempty"`
}

// start serves StartSnapshot.
func (o *operation) start(ctx context.Context, body []byte) (*query.RESTAnswer, error) {
	in := startInput{Timeout: usualTimeout}
	if err := json.Unmarshal(body, &in); err != nil {
		return nil, invalid("The request body is not valid JSON for StartSnapshot: %v", err)
	}
	account := query.FromContext(ctx).Account
	switch {
	case in.Timeout < leastTimeout || in.Timeout > mostTimeout:
		return nil, invalid("Timeout must be from %d to %d minutes, not %d.", leastTimeout, mostTimeout, in.Timeout)
	case in.KmsKeyArn != "" && !strings.HasPrefix(in.KmsKeyArn, "arn:"):
		return nil, invalid("KmsKeyArn must be the ARN of a KMS key or alias.")
	case in.KmsKeyArn != "" && (in.Encrypted == nil || !*in.Encrypted):
		return nil, invalid("KmsKeyArn requires Encrypted to be true.")
	case len(in.ClientToken) > maxClientToken:
		return nil, invalid("The client token is longer than %d characters.", maxClientToken)
	case in.Encrypted != nil && in.ParentSnapshotId != "":
		return nil, invalid(
			"Encrypted cannot be specified with ParentSnapshotId: a snapshot inherits its parent's encryption.")
	}
	if err := checkTags(in.Tags); err != nil {
		return nil, err
	}
	if err := o.authorizeStart(ctx, &in); err != nil {
		return nil, err
	}
	want := cloud.Snapshot{AccountID: account, SizeGiB: in.VolumeSize, Description: in.Description,
		Direct: &cloud.DirectWrite{Parent: in.ParentSnapshotId, Timeout: time.Duration(in.Timeout) * time.Minute}}
	var s cloud.Snapshot
	err := o.db.Write(ctx, func(tx store.Tx) (err error) {
		hash := startHash(ctx, body)
		const action = "StartSnapshot"
		if in.ClientToken != "" {
			id, found, err := tx.Idempotent(ctx, account, action, in.ClientToken, hash)
			if err != nil {
				return err
			}
			if found {
				s, err = store.Snapshots.Get(ctx, tx, account, id)
				return err
			}
		}
		e, err := o.encryption(ctx, tx, &in)
		if err != nil {
			return err
		}
		if s, err = tx.StartSnapshot(ctx, want, e); err != nil {
			return err
		}
		for _, t := range in.Tags {
			if err := tx.PutTag(ctx, account, cloud.Tag{ResourceID: s.ID, Key: t.Key, Value: t.Value}); err != nil {
				return err
			}
		}
		if in.ClientToken == "" {
			return nil
		}
		return tx.KeepToken(ctx, account, action, in.ClientToken, hash, s.ID)
	})
	has := false
	if err == nil {
		has, err = o.contents.Begin(ctx, s.ID, in.ParentSnapshotId, s.SizeBytes)
	}
	if err == nil && !has && in.ParentSnapshotId != "" {
		err = cloud.NotFound(in.ParentSnapshotId) // it went since
	}
	key := ""
	if err == nil && s.Encrypted() {
		err = o.db.Read(ctx, func(rx store.Rx) error {
			names := diskkey.Namer{Rx: rx, Keys: o.keys, Region: o.region}
			key = *names.Name(ctx, account, s.DiskKey())
			return names.Err
		})
	}
	if err != nil {
		return nil, told(err)
	}
	return &query.RESTAnswer{Status: http.StatusCreated, JSON: startOutput{Description: s.Description, SnapshotId: s.ID,
		OwnerId: s.AccountID, Status: s.State, StartTime: seconds(s.Created), VolumeSize: s.SizeGiB,
		BlockSize: block.BlockSize, Tags: in.Tags, ParentSnapshotId: in.ParentSnapshotId, KmsKeyArn: key}}, nil
}

// startHash identifies a StartSnapshot request and its user or role, so that nobody can replay another's client token.
// That of a root key covers only the body, like those that 0.8.0 stored.
func startHash(ctx context.Context, body []byte) string {
	h := sha256.New()
	h.Write(body)
	if query.FromContext(ctx).Principal != nil {
		h.Write([]byte(query.RequestHash(ctx)))
	}
	return hex.EncodeToString(h.Sum(nil))
}

// encryption returns how a new snapshot is encrypted, if the caller may use the key.
func (o *operation) encryption(ctx context.Context, tx store.Tx, in *startInput) (e cloud.Encryption, err error) {
	account := query.FromContext(ctx).Account
	if in.ParentSnapshotId == "" {
		return diskkey.Use(ctx, tx, o.keys,
			diskkey.Request{Account: account, Encrypt: query.Val(in.Encrypted), Key: in.KmsKeyArn})
	}
	parent, err := store.Snapshots.Get(ctx, tx, account, in.ParentSnapshotId)
	if err != nil {
		return e, err
	}
	return e, diskkey.AllowRead(ctx, tx.Rx, o.keys, &parent) // the store passes on the parent's key
}

// checkTags holds tags to EC2's limits ("Tag restrictions").
func checkTags(all []tag) error {
	keys := map[string]bool{}
	for _, t := range all {
		if keys[t.Key] {
			return invalid("The tag key '%s' occurs twice.", t.Key)
		}
		keys[t.Key] = true
		if t.Key == "" || utf8.RuneCountInString(t.Key) > 128 || utf8.RuneCountInString(t.Value) > 256 ||
			strings.HasPrefix(strings.ToLower(t.Key), "aws:") {
			return invalid("The tag '%s' is invalid: a key must have 1 to 128 characters and not begin with aws:, and a "+
				"value at most 256.", cloud.Clip(t.Key))
		}
	}
	if len(all) > 50 {
		return invalid("A snapshot can have at most 50 tags, not %d.", len(all))
	}
	return nil
}

// begun returns a snapshot that is being written, and notes that somebody still does.
func (o *operation) begun(ctx context.Context) (s cloud.Snapshot, err error) {
	account := query.FromContext(ctx).Account
	late := false
	read := func(rx store.Rx) (err error) {
		if s, err = store.Snapshots.Get(ctx, rx, account, o.snapshot); err != nil {
			return err
		}
		if s.Direct == nil || s.State != cloud.SnapshotPending || s.AccountID != account {
			return invalid("The snapshot '%s' was not created by StartSnapshot, or is already completed.", s.ID)
		}
		late = s.Direct.Until.Sub(o.db.Now()) < s.Direct.Timeout-time.Minute
		return nil
	}
	err = o.db.Read(ctx, read)
	if err == nil && late {
		err = o.db.Write(ctx, func(tx store.Tx) error {
			if err := read(tx.Rx); err != nil {
				return err
			}
			s.Direct.Until = tx.Now().Add(s.Direct.Timeout)
			return store.Snapshots.Put(ctx, tx, s)
		})
	}
	return s, told(err)
}

// put serves PutSnapshotBlock.
func (o *operation) put(ctx context.Context, body []byte) (*query.RESTAnswer, error) {
	s, err := o.begun(ctx)
	if err != nil {
		return nil, err
	}
	n, err := o.index(&s)
	if err != nil {
		return nil, err
	}
	sum := sha256.Sum256(body)
	said := o.header.Get("X-Amz-Checksum")
	switch want, err := base64.StdEncoding.DecodeString(said); {
	case len(body) != block.BlockSize || o.header.Get("X-Amz-Data-Length") != strconv.Itoa(len(body)):
		return nil, invalid("The block size and x-amz-Data-Length must both be %d bytes.", block.BlockSize)
	case o.header.Get("X-Amz-Checksum-Algorithm") != "SHA256":
		return nil, invalid("x-amz-Checksum-Algorithm must be SHA256.")
	case err != nil || !bytes.Equal(want, sum[:]):
		return nil, invalid("The checksum of block %d does not match the data received.", n)
	}
	key, err := o.dataKey(ctx, &s)
	if err != nil {
		return nil, err
	}
	if key != nil {
		if err := block.EncryptBlock(key, body, n); err != nil {
			return nil, err
		}
	}
	err = o.contents.WriteBlock(ctx, s.ID, n, body)
	if err == nil && s.Direct.Recorded {
		err = o.db.Write(ctx, func(tx store.Tx) error { return tx.RecordBlock(ctx, s.ID, n, sum[:]) })
	}
	if err != nil {
		return nil, told(err)
	}
	return &query.RESTAnswer{Status: http.StatusCreated, JSON: struct{}{}, Header: http.Header{
		"X-Amz-Checksum": {said}, "X-Amz-Checksum-Algorithm": {"SHA256"}}}, nil
}

// complete serves CompleteSnapshot.
func (o *operation) complete(ctx context.Context, _ []byte) (*query.RESTAnswer, error) {
	s, err := o.begun(ctx)
	if err != nil {
		return nil, err
	}
	count, err := strconv.ParseInt(o.header.Get("X-Amz-Changedblockscount"), 10, 64)
	if err != nil || count < 0 {
		return nil, invalid("x-amz-ChangedBlocksCount must be the number of blocks written.")
	}
	for name, valid := range map[string]string{"Algorithm": "SHA256", "Aggregation-Method": "LINEAR"} {
		if v := o.header.Get("X-Amz-Checksum-" + name); v != "" && v != valid {
			return nil, invalid("x-amz-Checksum-%s must be %s.", name, valid)
		}
	}
	if err := o.verify(ctx, &s, count, o.header.Get("X-Amz-Checksum")); err != nil {
		return nil, err
	}
	if err := o.contents.End(ctx, s.ID); err != nil {
		return nil, told(err)
	}
	err = o.db.Write(ctx, func(tx store.Tx) error {
		now, err := store.Snapshots.Get(ctx, tx, s.AccountID, s.ID)
		if err != nil {
			return err
		}
		if err := tx.ForgetBlocks(ctx, s.ID); err != nil {
			return err
		}
		now.State, now.Percent, now.Direct = cloud.SnapshotCompleted, 100, nil
		return store.Snapshots.Put(ctx, tx, now)
	})
	return &query.RESTAnswer{Status: http.StatusAccepted, JSON: map[string]string{"Status": cloud.SnapshotCompleted}},
		told(err)
}
