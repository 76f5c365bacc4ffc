package object

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"eucad/store/sql/sqldb"
)

func (r *rig) putEncrypted(name string, data []byte, key DataKey) Version {
	r.t.Helper()
	v, err := r.s.Put(r.t.Context(), r.b, New{Name: name, Body: bytes.NewReader(data), Size: -1, Key: key,
		Seal: sealed(name)})
	r.must(err)
	return v
}

func (r *rig) readEncrypted(name string, key DataKey, start, n int64) ([]byte, error) {
	o, err := r.s.Get(r.t.Context(), r.b, name, "")
	r.must(err)
	defer o.Close()
	o.Key = key
	var got bytes.Buffer
	err = o.Read(r.t.Context(), &got, start, n)
	return got.Bytes(), err
}

// storedBytes returns the only blob of a version as it is stored.
func (r *rig) storedBytes(v Version) (b []byte) {
	r.t.Helper()
	r.must(r.s.view(r.t.Context(), func(c sqldb.Conn) error {
		return c.Row(`SELECT data FROM blob WHERE id = ?`, v.blob).Scan(&b)
	}))
	if v.Size <= smallMost {
		return b
	}
	b, err := os.ReadFile(filepath.Join(r.dir, BlobsDir, FileName(v.blob)))
	r.must(err)
	return b
}

func TestEncryption(t *testing.T) {
	t.Parallel()
	r, key := newRig(t), DataKey(random(KeySize))
	for _, size := range []int64{16, smallMost, smallMost + 1, blockSize, blockSize + 1, 3<<20 + 5} {
		data := noise(int(size))
		first, second := r.storedBytes(r.putEncrypted("k", data, key)), r.storedBytes(r.putEncrypted("k", data, key))
		if int64(len(first)) != size || bytes.Contains(first, data[:16]) || bytes.Equal(first[:16], second[:16]) {
			t.Errorf("%d bytes: stored as plaintext, with a repeated key stream, or in %d bytes", size, len(first))
		}
		for _, span := range [][2]int64{{0, size}, {size - 1, 1}, {size / 3, size / 2}} {
			got, err := r.readEncrypted("k", key, span[0], span[1])
			if err != nil || !bytes.Equal(got, data[span[0]:][:span[1]]) {
				t.Errorf("%d bytes, range %v: wrong content, %v", size, span, err)
			}
		}
		for _, wrong := range []DataKey{nil, random(KeySize)} {
			if got, err := r.readEncrypted("k", wrong, 0, size); err == nil || len(got) > 0 {
				t.Errorf("%d bytes: read %d with the key %x", size, len(got), wrong)
			}
		}
	}
	result, err := r.s.Check(t.Context(), func(int64) bool { return true })
	if err != nil || result.Objects != 1 || result.DamagedObjects != 0 {
		t.Errorf("Check = %+v, %v", result, err)
	}
}

// Altered ciphertext is refused even if its checksums were altered to match.
func TestEncryptionAuthenticates(t *testing.T) {
	t.Parallel()
	r, key := newRig(t), DataKey(random(KeySize))
	for name, alter := range map[string]func(data, tags []byte) (_, _ []byte){
		"flipped bit": func(data, tags []byte) (_, _ []byte) { data[5] ^= 1; return data, tags },
		"no tags":     func(data, _ []byte) (_, _ []byte) { return data, nil },
		"swapped blocks": func(data, tags []byte) (_, _ []byte) {
			copy(tags[saltSize:], tags[saltSize+tagSize:][:tagSize])
			return append(data[blockSize:], data[:blockSize]...), tags
		},
		"truncated": func(data, tags []byte) (_, _ []byte) {
			return data[:blockSize], append(tags[:saltSize+tagSize], tags[saltSize+2*tagSize:]...)
		},
	} {
		v := r.putEncrypted(name, noise(2*blockSize), key)
		data := r.storedBytes(v)
		r.must(r.s.write(t.Context(), func(t *tx) error {
			b, err := findBlob(t.Conn, v.blob)
			if err != nil {
				return err
			}
			data, b.tags = alter(data, b.tags)
			m := meter{r: bytes.NewReader(data)}
			_, err = m.Read(make([]byte, len(data)))
			return errors.Join(err,
				t.Exec(`UPDATE blob SET size = ?, sums = ?, tags = ? WHERE id = ?`, m.size, m.all(), b.tags, b.id))
		}))
		r.must(os.WriteFile(filepath.Join(r.dir, BlobsDir, FileName(v.blob)), data, 0o600))
		if got, err := r.readEncrypted(name, key, 0, blockSize); !errors.Is(err, errDamaged) || len(got) > 0 {
			t.Errorf("%s: read %d bytes, %v", name, len(got), err)
		}
	}
}

func TestCustomerKeyWrapsDataKey(t *testing.T) {
	t.Parallel()
	r, customer := newRig(t), random(KeySize)
	key, wrapped, err := r.s.NewKey(customer)
	r.must(err)
	if got, err := r.s.UnwrapKey(wrapped, customer); err != nil || !bytes.Equal(got, key) {
		t.Errorf("with the right key: %x, %v; want %x", got, err, key)
	}
	if _, err := r.s.UnwrapKey(wrapped, random(KeySize)); !errors.Is(err, ErrWrongKey) {
		t.Errorf("with another key: %v", err)
	}
	if bytes.Contains(wrapped, key) || bytes.Contains(wrapped, customer) {
		t.Error("the wrapped key contains a key in the clear")
	}
}

// A chunked request can state another size than it has.
func TestEncryptionWithAnyStatedSize(t *testing.T) {
	t.Parallel()
	r, key, data := newRig(t), DataKey(random(KeySize)), noise(blockSize+100)
	for _, size := range []int64{100, blockSize - 1, blockSize, blockSize + 100} {
		for _, stated := range []int64{0, size - 1, size, size + 1} {
			_, err := r.s.Put(t.Context(), r.b, New{Name: "k", Body: bytes.NewReader(data[:size]), Size: stated, Key: key,
				Seal: sealed("k")})
			r.must(err)
			if got, err := r.readEncrypted("k", key, 0, size); err != nil || !bytes.Equal(got, data[:size]) {
				t.Errorf("%d bytes stated as %d: wrong content, %v", size, stated, err)
			}
		}
	}
}
