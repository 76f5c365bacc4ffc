package testguest

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

func TestRequestSurvivesBootAndMigration(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var attached, performed int
		c := Client{Attach: func(context.Context) (io.ReadWriteCloser, error) {
			near, far := net.Pipe()
			switch attached++; attached {
			case 1:
				return nil, errors.New("not running")
			case 2:
				return near, far.Close()
			}
			go func() {
				io.CopyN(far, far, 20) // the kernel echoes input until init starts
				Serve(far, func(req Request) (Response, error) {
					performed++
					time.Sleep(5 * resendEvery)
					return Response{Text: req.Text}, errors.New("no such name")
				})
			}()
			return near, nil
		}}
		resp, err := c.Do(t.Context(), Request{Op: Resolve, Text: "a\nb"})
		synctest.Wait()
		if resp.Text != "a\nb" || err == nil || err.Error() != "no such name" || performed != 1 {
			t.Errorf("got %+v and %v after %d operations", resp, err, performed)
		}
	})
}

func TestSilentGuest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		port, _ := net.Pipe()
		c := Client{Attach: func(context.Context) (io.ReadWriteCloser, error) { return port, nil }}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if _, err := c.Do(ctx, Request{Op: Hello}); !errors.Is(err, ErrNoResponse) {
			t.Errorf("got %v", err)
		}
	})
}

func FuzzServe(f *testing.F) {
	f.Add(bytes.Repeat(encode(requestPrefix, Request{ID: 1, Op: Write}), 2))
	f.Fuzz(func(t *testing.T, input []byte) {
		seen := map[int]bool{}
		Serve(struct {
			io.Reader
			io.Writer
		}{bytes.NewReader(input), io.Discard}, func(req Request) (Response, error) {
			if seen[req.ID] {
				t.Errorf("request %d was performed twice", req.ID)
			}
			seen[req.ID] = true
			return Response{}, nil
		})
	})
}
