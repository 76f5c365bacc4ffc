package catalog

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"eucad/store/base/textfile"
)

// stallTime is how long a server may send nothing before its download fails.
const stallTime = 2 * time.Minute

// A Source is an open file or download.
type Source struct {
	Size int64 // -1 if it is unknown

	name     string // without a password
	modified time.Time
	body     io.ReadCloser
	stall    *time.Timer // runs during each read of a download; nil for a file
	cancel   context.CancelCauseFunc
	failure  atomic.Pointer[error]
}

func isURL(location string) bool {
	return strings.HasPrefix(location, "http://") || strings.HasPrefix(location, "https://")
}

// Redacted returns a location without the password that a URL may contain.
func Redacted(location string) string {
	if u, err := url.Parse(location); err == nil && isURL(location) {
		return u.Redacted()
	}
	return location
}

// Open opens a file, or starts to download an http or https URL. If there is no such file, the
// error is fs.ErrNotExist in both cases.
func Open(ctx context.Context, location string) (*Source, error) {
	if isURL(location) {
		return download(ctx, http.DefaultTransport, location)
	}
	location = strings.TrimPrefix(location, "file://")
	info, err := os.Stat(location) // opening a named pipe would block
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a regular file", location)
	}
	f, err := os.Open(location)
	if err != nil {
		return nil, err
	}
	return &Source{Size: info.Size(), name: location, modified: info.ModTime(), body: f}, nil
}

func download(ctx context.Context, transport http.RoundTripper, location string) (*Source, error) {
	s := &Source{name: Redacted(location), modified: time.Now(), body: http.NoBody}
	ctx, s.cancel = context.WithCancelCause(ctx)
	s.stall = time.AfterFunc(stallTime, func() { s.cancel(fmt.Errorf("the server sent nothing for %v", stallTime)) })
	defer s.stall.Stop()
	r, err := http.NewRequestWithContext(ctx, "GET", location, nil)
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	// Otherwise Go would decompress a .gz file that is served with Content-Encoding, and change its checksum.
	r.Header.Set("Accept-Encoding", "identity")
	resp, err := (&http.Client{Transport: transport, CheckRedirect: checkRedirect}).Do(r)
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	s.body, s.Size = resp.Body, resp.ContentLength
	if resp.StatusCode != http.StatusOK {
		return nil, errors.Join(statusError{s.name, resp.StatusCode}, s.Close())
	}
	if t, err := http.ParseTime(resp.Header.Get("Last-Modified")); err == nil {
		s.modified = t
	}
	return s, nil
}

// checkRedirect keeps an https download on https: TLS is all that authenticates a checksum file.
func checkRedirect(next *http.Request, via []*http.Request) error {
	switch {
	case via[0].URL.Scheme == "https" && next.URL.Scheme != "https" && next.Context().Value(verifiedKey{}) == nil:
		return errors.New("refusing a redirect from https to http")
	case len(via) >= 10:
		return errors.New("too many redirects")
	}
	return nil
}

type statusError struct {
	location string
	status   int
}

func (e statusError) Error() string {
	return fmt.Sprintf("%s: %d %s", e.location, e.status, http.StatusText(e.status))
}

// Is reports a missing file. S3 answers 403 for one unless the bucket may be listed.
func (e statusError) Is(target error) bool {
	return target == fs.ErrNotExist && (e.status == http.StatusNotFound || e.status == http.StatusForbidden)
}

// Read implements io.Reader.
func (s *Source) Read(b []byte) (int, error) {
	if s.stall != nil {
		s.stall.Reset(stallTime)
		defer s.stall.Stop()
	}
	n, err := s.body.Read(b)
	if err != nil && err != io.EOF {
		s.failure.CompareAndSwap(nil, new(fmt.Errorf("read %s: %w", s.name, err)))
	}
	return n, err
}

// Err returns the first error of Read. It tells a failed download from a failed upload of its bytes.
func (s *Source) Err() error {
	if err := s.failure.Load(); err != nil {
		return *err
	}
	return nil
}

// Close implements io.Closer.
func (s *Source) Close() error {
	s.failure.CompareAndSwap(nil, new(error)) // reads that fail from now on are no news
	if s.cancel != nil {
		defer s.cancel(nil)
	}
	return s.body.Close()
}

// readText returns a small text file, and when it was last modified.
func readText(ctx context.Context, location string) (textfile.File, time.Time, error) {
	s, err := Open(ctx, location)
	if err != nil {
		return textfile.File{}, time.Time{}, err
	}
	defer s.Close()
	f, err := textfile.Decode(s.name, s)
	return f, s.modified, err
}

type verifiedKey struct{}

// Verified marks a download that is checked against a known checksum, so it may be redirected to a plain HTTP mirror.
func Verified(ctx context.Context) context.Context {
	return context.WithValue(ctx, verifiedKey{}, true)
}
