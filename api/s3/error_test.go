package s3

import (
	"io"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
)

// What the disk refuses is not the client's fault, which nobody would log.
func TestFaults(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		err  error
		want string
	}{
		{io.ErrUnexpectedEOF, "IncompleteBody"},
		{&net.OpError{Op: "read", Err: os.ErrDeadlineExceeded}, "IncompleteBody"},
		{&os.PathError{Op: "write", Path: "blobs/1", Err: syscall.EIO}, "InternalError"},
	} {
		if got := new(call).faultOf(tt.err).Code; got != tt.want {
			t.Errorf("%v is %s, want %s", tt.err, got, tt.want)
		}
	}
}

// TestCodes holds the codes that are looked up to those that AWS documents.
func TestCodes(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("../../scripts/check/testdata/ec2-errors.txt")
	if err != nil {
		t.Fatal(err)
	}
	known := map[string]bool{}
	for line := range strings.Lines(string(text)) {
		known[strings.TrimSpace(line)] = true
	}
	for code := range statuses {
		if !known[code] {
			t.Errorf("%s is no code of S3's", code)
		}
	}
	for _, code := range codes {
		if !known[code] {
			t.Errorf("%s is no code of S3's", code)
		}
	}

}
