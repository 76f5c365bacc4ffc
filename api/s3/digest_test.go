package s3

import (
	"bytes"
	"crypto/md5"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"

	"eucad/api/sigv4/sigv4test"
)

func TestSideHash(t *testing.T) {
	t.Parallel()
	data := make([]byte, (sideQueue+3)*sidePiece)
	rand.NewChaCha8([32]byte{}).Read(data)
	for _, size := range []int{0, sideMin, sideMin + 1, sidePiece, sideMin + sidePiece, len(data)} {
		want := md5.Sum(data[:size])
		for _, step := range []int{1000, sideMin, len(data)} {
			h, buf := sideHash{hash: md5.New()}, make([]byte, step)
			for chunk := range slices.Chunk(data[:size], step) {
				h.write(buf[:copy(buf, chunk)]) // the caller reuses its buffer
			}
			if first, again := h.sum(), h.sum(); !bytes.Equal(first, want[:]) || !bytes.Equal(again, want[:]) {
				t.Errorf("%d bytes in steps of %d have the wrong MD5", size, step)
			}
		}
	}
}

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
