package storage

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"eucad/api/service/servicetest"
	"eucad/roles/sim"
)

// storesText reports whether a file below dir contains text.
func storesText(t *testing.T, dir, text string) (found bool) {
	err := filepath.WalkDir(dir, func(name string, d fs.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() {
			data, _ := os.ReadFile(name) // a temporary file may have gone
			found = found || bytes.Contains(data, []byte(text))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

func TestDefaultEncryption(t *testing.T) {
	t.Parallel()
	for _, plain := range []bool{false, true} {
		var dir string
		root := servicetest.New(t, func(o *sim.Options) { o.Config.PlainBuckets, dir = plain, o.Config.Dir }).Root
		for i, change := range [][2]string{
			{"PUT /demo", ""},
			{"PUT /demo?encryption=", "<C><Rule><BlockedEncryptionTypes><EncryptionType>SSE-C</EncryptionType>" +
				"</BlockedEncryptionTypes></Rule></C>"},
			{"DELETE /demo?encryption=", ""},
		} {
			s3Send(root, change[0], change[1]).OK()
			if got := s3Send(root, "GET /demo?encryption=", "").Field("SSEAlgorithm"); (got != "AES256") != plain {
				t.Errorf("plain = %t: after %s, the default is %q", plain, change[0], got)
			}
			text := fmt.Sprint(secret, i)
			for _, body := range []string{text, strings.Repeat(text, 1000)} { // in the index, and in a file
				path := fmt.Sprint("/demo/", i, "-", len(body))
				s3Send(root, "PUT "+path, body).OK()
				s3Send(root, "GET "+path, "").OK(body)
			}
			if storesText(t, filepath.Join(dir, "objects"), text) != plain {
				t.Errorf("after %s, plaintext on disk = %t, want %t", change[0], !plain, plain)
			}
		}
	}
}

func TestKeyConditionSeesTheDefaultKey(t *testing.T) {
	t.Parallel()
	root := newDemo(t).Root
	key := createKey(root)
	s3Send(root, "PUT /demo?encryption=", "<C><Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>aws:kms"+
		"</SSEAlgorithm><KMSMasterKeyID>"+key+"</KMSMasterKeyID></ApplyServerSideEncryptionByDefault></Rule></C>").OK()
	setPolicy(root, statement("Deny", "PutObject", "demo/*", principal("*"),
		`"Condition": {"ArnNotEqualsIfExists": {"s3:`+strings.ToLower(sseKey)+`": "`+key+`"}}`)).OK()
	s3Send(root, "PUT /demo/k", secret).OK()
	s3Send(root, "PUT /demo/copy", "", "X-Amz-Copy-Source", "demo/k").OK()
	id := s3Send(root, "POST /demo/k?uploads=", "").OK().Field("UploadId")
	s3Send(root, "PUT /demo/k?partNumber=1&uploadId="+id, secret).OK()
	s3Send(root, "PUT /demo/k", secret, sse, "AES256").Fails("AccessDenied")
	s3Send(root, "PUT /demo/k", secret, sse, "aws:kms", sseKey, createKey(root)).Fails("AccessDenied")
}
