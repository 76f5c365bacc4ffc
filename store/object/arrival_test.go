package object

import (
	"bytes"
	"errors"
	"io"
	"testing"
)

// An upload that does not end counts for its owner's limit, until it does.
func TestUploadsUnderWay(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	tooMuch := errors.New("too much")
	put := func(body io.Reader) error {
		_, err := r.s.Put(t.Context(), r.b, New{Name: "k", Body: body, Size: -1, Seal: sealed("e"),
			Allow: func(u Use) error {
				if u.Bytes > 3<<20 {
					return tooMuch
				}
				return nil
			}})
		return err
	}
	data := noise(2 << 20)
	endless, client := io.Pipe()
	over := make(chan error)
	go func() { over <- put(endless) }()
	_, err := client.Write(data)
	r.must(err)
	if err := put(bytes.NewReader(data)); !errors.Is(err, tooMuch) {
		t.Errorf("beside another one: %v", err)
	}
	client.CloseWithError(io.ErrUnexpectedEOF)
	<-over
	r.must(put(bytes.NewReader(data)))
}
