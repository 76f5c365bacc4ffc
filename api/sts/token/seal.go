package token

import (
	"bytes"
	"compress/flate"
	"encoding/json"
	"errors"
	"sync"

	fastflate "github.com/klauspost/compress/flate"

	"eucad/store"
)

// compressors are pooled because each takes more than a megabyte.
var compressors = sync.Pool{New: func() any {
	w, _ := flate.NewWriter(nil, flate.DefaultCompression) // fails only for an invalid level
	return w
}}

func compress(b *bytes.Buffer, text []byte) error {
	if len(text) < 1<<10 { // far below every limit, and not worth clearing a compressor's tables
		return fastflate.StatelessDeflate(b, text, true, nil)
	}
	w := compressors.Get().(*flate.Writer)
	defer compressors.Put(w)
	w.Reset(b)
	_, err := w.Write(text)
	return errors.Join(err, w.Close())
}

// seal returns the JSON of v, compressed, encrypted, and padded to at least minSize bytes.
func seal(db *store.DB, label string, v any, minSize int) ([]byte, error) {
	text, err := json.Marshal(v)
	if err != nil {
		return nil, err
	}
	var b bytes.Buffer
	if err := compress(&b, text); err != nil {
		return nil, err
	}
	sealed := db.Seal(b.Bytes(), label)
	if short := minSize - len(sealed); short > 0 { // the decompressor stops before the padding
		sealed = db.Seal(append(b.Bytes(), make([]byte, short)...), label)
	}
	return sealed, nil
}

// unseal fills v, and reports whether seal has made sealed with this label.
func unseal(db *store.DB, label string, sealed []byte, v any) bool {
	packed, err := db.Unseal(sealed, label)
	return err == nil && json.NewDecoder(flate.NewReader(bytes.NewReader(packed))).Decode(v) == nil
}
