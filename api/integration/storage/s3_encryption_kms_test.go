package storage

import (
	"bytes"
	"crypto/md5"
	"encoding/base64"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"eucad/api/service/servicetest"
)

const (
	sse      = "X-Amz-Server-Side-Encryption"
	sseKey   = sse + "-Aws-Kms-Key-Id"
	secret   = "a text that only the key opens"
	disabled = "KMS.DisabledException"
)

// createKey returns the ARN of a key that the account controls, and whose policy has further statements.
func createKey(c *servicetest.Client, statements ...string) string {
	policy := servicetest.Policy(append(statements, useKey("*", principal(c.Account)))...)
	return c.JSON("kms:CreateKey", fmt.Sprintf(`{"Policy": %q}`, policy)).OK().Field("Arn")
}

func useKey(action string, more ...string) string {
	return strings.Join(append(more, `"Effect": "Allow", "Action": "kms:`+action+`", "Resource": "*"`), ", ")
}

func changeKey(c *servicetest.Client, action, key string) {
	c.JSON("kms:"+action, `{"KeyId": "`+key+`"}`).OK()
}

func setDefaultKey(c *servicetest.Client, key string, bucketKey bool) {
	s3Send(c, "PUT /demo?encryption=", fmt.Sprintf("<C><Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>aws:kms"+
		"</SSEAlgorithm><KMSMasterKeyID>%s</KMSMasterKeyID></ApplyServerSideEncryptionByDefault>"+
		"<BucketKeyEnabled>%t</BucketKeyEnabled></Rule></C>", key, bucketKey)).OK()
}

func wantS3Key(t *testing.T, r *servicetest.Response, key string) {
	t.Helper()
	if r.OK(); r.Header.Get(sse) != "aws:kms" || r.Header.Get(sseKey) != key {
		t.Errorf("encryption = %s with %s, want aws:kms with %s", r.Header.Get(sse), r.Header.Get(sseKey), key)
	}
}

func TestKMSKeyGuardsObjects(t *testing.T) {
	t.Parallel()
	s := newDemo(t)
	me, key := s.Root, createKey(s.Root)
	_, id, _ := strings.Cut(key, "/")
	put := s3Send(me, "PUT /demo/put", secret, sse, "aws:kms", sseKey, id)
	wantS3Key(t, put, key)
	if etag := put.Header.Get("Etag"); strings.Contains(etag, fmt.Sprintf("%x", md5.Sum([]byte(secret)))) {
		t.Errorf("the ETag %s is the content's MD5", etag)
	}
	wantS3Key(t, s3Send(me, "PUT /demo/copy", "", "X-Amz-Copy-Source", "demo/put", sse, "aws:kms", sseKey, key), key)
	wantS3Key(t, postForm(me, strings.ToLower(sse), "aws:kms", strings.ToLower(sseKey), key), key)
	upload := "uploadId=" + s3Send(me, "POST /demo/parts?uploads=", "", sse, "aws:kms", sseKey, key).Field("UploadId")
	part := s3Send(me, "PUT /demo/parts?partNumber=1&"+upload, secret)
	wantS3Key(t, part, key)

	changeKey(me, "DisableKey", key)
	s3Send(me, "PUT /demo/parts?partNumber=2&"+upload, secret).Fails(disabled)
	s3Send(me, "POST /demo/parts?"+upload,
		"<C><Part><PartNumber>1</PartNumber><ETag>"+part.Header.Get("Etag")+"</ETag></Part></C>").OK()
	s3Send(me, "PUT /demo/new", secret, sse, "aws:kms", sseKey, key).Fails(disabled)
	contents := map[string]string{"put": secret, "copy": secret, "parts": secret, "posted": "data"}
	for name := range contents {
		s3Send(me, "GET /demo/"+name, "").Fails(disabled, key)
		s3Send(me, "PUT /demo/new", "", "X-Amz-Copy-Source", "demo/"+name).Fails(disabled)
		wantS3Key(t, s3Send(me, "HEAD /demo/"+name, ""), key)
	}
	s3Send(me, "HEAD /demo/put", "", "X-Amz-Checksum-Mode", "ENABLED").Fails("Bad Request")
	s3Send(me, "PUT /demo/put?tagging=", "<Tagging><TagSet/></Tagging>").OK()
	s3Send(me, "DELETE /demo/copy", "").OK()
	delete(contents, "copy")

	s.Must(s.Stop())
	s.Must(filepath.WalkDir(filepath.Dir(s.StoreFile()), func(path string, e fs.DirEntry, err error) error {
		if b, _ := os.ReadFile(path); bytes.Contains(b, []byte(secret)) {
			t.Errorf("%s has the plaintext", path)
		}
		return err
	}))
	s.Must(s.Start(t.Context()))
	changeKey(me, "EnableKey", key)
	for name, want := range contents {
		wantS3Key(t, s3Send(me, "GET /demo/"+name, "").OK(want), key)
	}
	const sum = "X-Amz-Checksum-Crc64nvme"
	head := s3Send(me, "HEAD /demo/put", "", "X-Amz-Checksum-Mode", "ENABLED")
	if got := head.Header.Get(sum); got != put.Header.Get(sum) {
		t.Errorf("checksum = %s, want %s", got, put.Header.Get(sum))
	}

	// A copy without a key is still encrypted, and no longer depends on the source's.
	s3Send(me, "PUT /demo/free", "", "X-Amz-Copy-Source", "demo/put").OK()
	changeKey(me, "DisableKey", key)
	if got := s3Send(me, "GET /demo/free", "").OK(secret).Header.Get(sse); got != "AES256" {
		t.Errorf("the copy's encryption = %q, want AES256", got)
	}
}

func TestKMSPermissions(t *testing.T) {
	t.Parallel()
	s := newDemo(t)
	key := createKey(s.Root, useKey("Decrypt", principal(s.Other.Account)))
	setDefaultKey(s.Root, key, false)
	objects := s3Allow("*", "demo/*")
	viaS3 := `"Condition": {"StringEquals": {"kms:ViaService": "s3.test-1.amazonaws.com",
		"kms:EncryptionContext:aws:s3:arn": "arn:aws:s3:::demo/k", "kms:EncryptionContext:team": "red"}}`
	writer, reader := addUser(s.Root, "writer", objects, useKey("GenerateDataKey", viaS3)),
		addUser(s.Root, "reader", objects, useKey("Decrypt", viaS3))
	withContext := func(text string) []string {
		return []string{sse, "aws:kms", sseKey, key, sse + "-Context", base64.StdEncoding.EncodeToString([]byte(text))}
	}
	red := withContext(`{"team": "red"}`)
	s3Send(reader, "PUT /demo/k", secret, red...).Fails(s3Denied, "kms:GenerateDataKey")
	s3Send(writer, "PUT /demo/else", secret, red...).Fails(s3Denied, "kms:GenerateDataKey")
	s3Send(writer, "PUT /demo/else", secret, withContext(`{"team": "red", "AWS:s3:arn": "arn:aws:s3:::demo/k"}`)...).
		Fails("InvalidArgument")
	s3Send(writer, "PUT /demo/k", secret, red...).OK()
	s3Send(writer, "GET /demo/k", "").Fails(s3Denied, "kms:Decrypt")
	s3Send(reader, "GET /demo/k", "").OK(secret)
	importDisk(addUser(s.Root, "importer", objects, allOfEC2), "k").Fails("UnauthorizedOperation", "kms:Decrypt")

	s3Send(s.Root, "DELETE /demo?publicAccessBlock=", "").OK()
	setPolicy(s.Root, s3Allow("*Object", "demo/*", `"Principal": "*"`)).OK()
	s3Send(s.Other, "GET /demo/k", "").OK(secret)
	s3Send(s.Other, "PUT /demo/k", "").Fails(s3Denied, "no key policy")
	anonymous := &servicetest.Client{Site: s}
	s3Send(anonymous, "GET /demo/k", "").Fails("InvalidArgument")
	s3Send(anonymous, "HEAD /demo/k", "").Fails("Bad Request")
	s3Send(anonymous, "PUT /demo/k", "").Fails("InvalidArgument")

	// The AWS managed key serves every user of its account, and nobody else.
	setDefaultKey(s.Root, "", true)
	plain := addUser(s.Root, "plain", objects)
	put := s3Send(plain, "PUT /demo/k", secret).OK()
	wantS3Key(t, s3Send(plain, "PUT /demo/named", "", sse, "aws:kms"), put.Header.Get(sseKey))
	if r := s3Send(plain, "GET /demo/k", "").OK(secret); r.Header.Get(sse+"-Bucket-Key-Enabled") != "true" {
		t.Errorf("the headers lack the bucket key: %v", r.Header)
	}
	s3Send(s.Other, "GET /demo/k", "").Fails(s3Denied, "kms:Decrypt")
}

func TestKMSBadRequests(t *testing.T) {
	t.Parallel()
	me := newDemo(t).Root
	for _, tt := range [][3]string{
		{"KMS.NotFoundException", sseKey, "alias/missing"},
		{"KMS.NotFoundException", sseKey, "arn:nonsense"},
		{"InvalidArgument", sse + "-Context", "{}"},
		{"InvalidArgument", sse + "-Context", base64.StdEncoding.EncodeToString([]byte(`{"a": 1}`))},
		{"InvalidArgument", sse + "-Bucket-Key-Enabled", "perhaps"},
		{"NotImplemented", sse, "aws:kms:dsse"},
	} {
		s3Send(me, "PUT /demo/k", "", sse, "aws:kms", tt[1], tt[2]).Fails(tt[0])
	}
	s3Send(me, "PUT /demo/k", "", sseKey, "alias/aws/s3").Fails("InvalidArgument")
	s3Send(me, "GET /demo/k", "").OK("data")
}

func TestFlowLogsNeedTheBucketsKey(t *testing.T) {
	t.Parallel()
	me := newDemo(t).Root
	createFlowLog(me).OK()
	setDefaultKey(me, createKey(me), false)
	me.Query("ec2:DescribeFlowLogs").OK(">FAILED<")
	setDefaultKey(me, createKey(me, useKey("GenerateDataKey*", `"Principal": {"Service": "delivery.logs.amazonaws.com"}`)),
		false)
	me.Query("ec2:DescribeFlowLogs").OK(">SUCCESS<")
}
