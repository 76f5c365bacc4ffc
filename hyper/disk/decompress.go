package disk

import (
	"bufio"
	"bytes"
	"compress/bzip2"
	"context"
	"errors"
	"io"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
	"github.com/mikelolasagasti/xz"
	"github.com/pierrec/lz4/v4"

	"eucad/store/base/platform"
)

// A decompressor needs as much memory as the window of its stream.
const (
	maxXZWindow    = 256 << 20 // xz -9 uses 64 MiB
	usualZstWindow = 128 << 20 // zstd --long
	maxZstWindow   = 2 << 30   // zstd --long=31
)

// maxTrailer bounds the bytes after the last stream that are ignored, apart from zeros. More than
// a signature or an error page is probably a damaged stream.
const maxTrailer = 32 << 10

var (
	gzipMagic = []byte("\x1f\x8b\x08")
	lz4Magic  = []byte("\x04\x22\x4d\x18")

	errTrailer = errors.New("damaged data follows a complete stream")
)

// Decompress returns the content of r, which may be compressed with gzip, bzip2, xz, zstd or lz4, and the name of the
// compression. Reading a truncated stream fails.
func Decompress(ctx context.Context, r io.Reader) (content io.ReadCloser, compression string, err error) {
	return unpack(ctx, bufio.NewReader(r))
}

// unpack returns the content of r, decompressed if it begins like a compressed stream. packing
// names the compression.
func unpack(ctx context.Context, r *bufio.Reader) (content io.ReadCloser, packing string, err error) {
	magic, _ := r.Peek(zstd.HeaderMaxSize) // a shorter file is checked as far as it goes
	var frame zstd.Header
	frame.Decode(magic) // the decoder reports a damaged header
	switch {
	case bytes.HasPrefix(magic, gzipMagic):
		z, err := gzip.NewReader(r)
		return io.NopCloser(&gzipMembers{z, r}), "gzip", err
	case bytes.HasPrefix(magic, []byte("\xfd7zXZ\x00")):
		z, err := xz.NewReader(r, maxXZWindow)
		return io.NopCloser(z), "xz", err
	case bytes.HasPrefix(magic, []byte("\x28\xb5\x2f\xfd")) || frame.Skippable: // pzstd begins with a skippable frame
		content, err = openZstd(ctx, r, frame)
		return content, "zstd", err
	case bytes.HasPrefix(magic, []byte("BZh")):
		return io.NopCloser(bzip2Streams{bzip2.NewReader(r), r}), "bzip2", nil
	case bytes.HasPrefix(magic, lz4Magic):
		return io.NopCloser(lz4.NewReader(r)), "lz4", nil
	}
	return io.NopCloser(r), "", nil
}

// skipTrailer reads what follows the last stream. Like gunzip and bunzip2, it returns io.EOF for
// padding or text. Unlike them, it refuses what looks like a stream with a damaged header.
func skipTrailer(r io.Reader, damaged func(trailer []byte) bool) error {
	buf := make([]byte, maxTrailer)
	for first := true; ; first = false {
		n, err := io.ReadFull(r, buf)
		if first && damaged(buf[:n]) || !first && !bytes.Equal(buf[:n], zeros[:n]) {
			return errTrailer
		}
		if err == io.ErrUnexpectedEOF {
			return io.EOF
		}
		if err != nil {
			return err
		}
	}
}

// gzipMembers reads all members of a gzip file.
type gzipMembers struct {
	z *gzip.Reader
	r *bufio.Reader
}

func (g *gzipMembers) Read(b []byte) (int, error) {
	g.z.Multistream(false)
	n, err := g.z.Read(b)
	if err != io.EOF {
		return n, err
	}
	if next, _ := g.r.Peek(len(gzipMagic)); bytes.Equal(next, gzipMagic) {
		return n, notEOF(g.z.Reset(g.r))
	}
	return n, skipTrailer(g.r, func(t []byte) bool {
		return len(t) > 0 && t[0] == gzipMagic[0] || len(t) > 1 && t[1] == gzipMagic[1]
	})
}

// bzip2Streams reads all streams of a bzip2 file.
type bzip2Streams struct {
	z io.Reader
	r *bufio.Reader
}

func (z bzip2Streams) Read(b []byte) (int, error) {
	n, err := z.z.Read(b)
	if err == bzip2.StructuralError("bad magic value in continuation file") {
		err = skipTrailer(z.r, func(t []byte) bool { return bytes.Contains(t, []byte("1AY&SY")) }) // a block's magic
	}
	return n, err
}

func notEOF(err error) error {
	if err == io.EOF {
		return io.ErrUnexpectedEOF
	}
	return err
}

// longWindow lets one import at a time have a window above usualZstWindow, so that tenants cannot
// exhaust the front end's memory.
var longWindow = make(chan struct{}, 1)

// openZstd allows a long window if the first frame announces it, and it fits in a third of the host's memory.
func openZstd(ctx context.Context, r io.Reader, first zstd.Header) (io.ReadCloser, error) {
	window := first.WindowSize
	if first.SingleSegment {
		window = first.FrameContentSize
	}
	memory, err := platform.Memory()
	if err != nil {
		return nil, err
	}
	limit, release := uint64(usualZstWindow), func() {}
	if window > limit && window <= min(maxZstWindow, memory/3) {
		select {
		case longWindow <- struct{}{}:
			limit, release = window, func() { <-longWindow }
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
	z, err := zstd.NewReader(r, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(limit))
	if err != nil {
		release()
		return nil, err
	}
	return zstdReader{z, release}, nil
}

type zstdReader struct {
	*zstd.Decoder
	release func()
}

// Close implements io.Closer.
func (z zstdReader) Close() error {
	z.Decoder.Close()
	z.release()
	return nil
}
