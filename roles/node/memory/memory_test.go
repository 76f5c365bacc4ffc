package memory

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"testing"
)

// A disk loses what was not synced when it crashes, and fails from a chosen call on.
type disk struct {
	data, durable []byte
	calls, failAt int
}

var errDisk = errors.New("the disk failed")

func (d *disk) call(off int64, n int) error {
	if off%sectorSize != 0 || n%sectorSize != 0 {
		return errors.New("unaligned request")
	}
	d.data = append(d.data, make([]byte, max(0, int(off)+n-len(d.data)))...)
	if d.calls++; d.failAt > 0 && d.calls >= d.failAt {
		return errDisk
	}
	return nil
}

func (d *disk) ReadAt(b []byte, off int64) (int, error) {
	if err := d.call(off, len(b)); err != nil {
		return 0, err
	}
	return copy(b, d.data[off:]), nil
}

func (d *disk) WriteAt(b []byte, off int64) (int, error) {
	if err := d.call(off, len(b)); err != nil {
		return 0, err
	}
	return copy(d.data[off:], b), nil
}

func (d *disk) Sync() error {
	err := d.call(0, 0)
	if err == nil {
		d.durable = slices.Clone(d.data)
	}
	return err
}

func (d *disk) Close() error { return nil }

func (d *disk) crashed() *disk { return &disk{data: slices.Clone(d.durable), durable: d.durable} }

var key = bytes.Repeat([]byte{7}, minKeySize)

func content(n int) []byte {
	b := make([]byte, n)
	rand.NewChaCha8([32]byte{}).Read(b)
	return b
}

func save(d *disk, b []byte) error {
	w, err := Create(d, key)
	if err == nil {
		_, err = w.Write(b)
	}
	if err == nil {
		err = w.Commit()
	}
	return err
}

func saved(t testing.TB, b []byte) *disk {
	d := &disk{}
	if err := save(d, b); err != nil {
		t.Fatal(err)
	}
	return d.crashed()
}

func load(d *disk, key []byte) ([]byte, error) {
	r, err := Open(d, key)
	if err != nil {
		return nil, err
	}
	return io.ReadAll(r)
}

func TestImageIsReadOnce(t *testing.T) {
	for _, size := range []int{16, payloadSize - 1, payloadSize, payloadSize + 1, 2*payloadSize + 100} {
		want := content(size)
		d := saved(t, want)
		if bytes.Contains(d.data, want[:16]) || bytes.Contains(d.data, want[size-16:]) {
			t.Errorf("%d bytes: the device has plain text", size)
		}
		r, err := Open(d, key)
		if err == nil {
			_, err = io.ReadFull(r, make([]byte, size-1)) // as a host does that rejects the guest
		}
		if err != nil {
			t.Fatal(err)
		}
		if got, err := load(d, key); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%d bytes: read %d other bytes: %v", size, len(got), err)
		}
		if _, err := load(d.crashed(), key); !errors.Is(err, ErrNoImage) {
			t.Errorf("%d bytes: second read: %v, want ErrNoImage", size, err)
		}
	}
}

func TestDeviceFailsAtEachCall(t *testing.T) {
	want := content(payloadSize + 100)
	for failAt := 1; failAt < 10; failAt++ {
		d := &disk{failAt: failAt}
		saveErr := save(d, want)
		got, err := load(d.crashed(), key)
		if saveErr == nil && !bytes.Equal(got, want) || saveErr != nil && !errors.Is(err, ErrNoImage) {
			t.Errorf("call %d of a save that returned %v: read %d bytes, %v", failAt, saveErr, len(got), err)
		}
		d = saved(t, want)
		d.failAt = failAt
		first, _ := load(d, key)
		second, _ := load(d.crashed(), key)
		if bytes.Equal(first, want) == bytes.Equal(second, want) {
			t.Errorf("call %d of a load: read %d bytes and then %d, want all exactly once", failAt, len(first), len(second))
		}
	}
}

func TestDamageIsDetected(t *testing.T) {
	want := content(2*payloadSize + 100)
	for name, damage := range map[string]func(data []byte){
		"repeated frame":           func(b []byte) { copy(b[frameSize:], b[2*frameSize:3*frameSize]) },
		"frames of an earlier try": func(b []byte) { copy(b[frameSize:], saved(t, want).data[frameSize:]) },
		"lost end":                 func(b []byte) { clear(b[3*frameSize:]) },
	} {
		d := saved(t, want)
		damage(d.data)
		if got, err := load(d, key); !errors.Is(err, ErrDamaged) || !bytes.HasPrefix(want, got) {
			t.Errorf("%s: read %d bytes, %v", name, len(got), err)
		}
	}
	for _, other := range [][]byte{nil, make([]byte, minKeySize)} {
		if _, err := load(saved(t, want), other); !errors.Is(err, ErrDamaged) {
			t.Errorf("key %x: %v, want ErrDamaged", other, err)
		}
	}
}

func FuzzOpen(f *testing.F) {
	want := content(100)
	image := saved(f, want)
	for _, at := range []int{0, len(format), headerSize - tagSize - 1, headerSize, frameSize} {
		f.Add(uint(at), []byte("damage"))
	}
	f.Fuzz(func(t *testing.T, at uint, b []byte) {
		d := image.crashed()
		copy(d.data[at%uint(len(d.data)):], b)
		if got, err := load(d, key); err == nil && !bytes.Equal(got, want) || err != nil && len(got) > 0 {
			t.Errorf("read %x, %v", got, err)
		}
	})
}
