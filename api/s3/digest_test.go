package s3

import (
	"net/http"
	"strings"
	"testing"

	"eucad/api/sigv4/sigv4test"
)

// A checksum that is to follow the body does, and is right.
func TestTrailer(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.must("PUT", "/bucket", nil)
	for trailer, want := range map[string]int{
		"x-amz-checksum-crc32:NSRBwg==\r\n": http.StatusOK,
		"x-amz-checksum-crc32:AAAAAA==\r\n": http.StatusBadRequest,
		"":                                  http.StatusBadRequest,
	} {
		r, err := http.NewRequest("PUT", s.url+"/bucket/k", strings.NewReader("3\r\nabc\r\n0\r\n"+trailer+"\r\n"))
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("X-Amz-Trailer", "x-amz-checksum-crc32")
		sigv4test.Sign(r, "STREAMING-UNSIGNED-PAYLOAD-TRAILER", "AKIAME", "secret")
		got, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		if got.Body.Close(); got.StatusCode != want {
			t.Errorf("with the trailer %q: %s, want %d", trailer, got.Status, want)
		}
	}
}
