package token

import (
	"bytes"
	"compress/flate"
	"encoding/json"
	"sync"

	"eucad/store"
)

// compressors are pooled because each takes more than a megabyte.
var compressors = sync.Pool{New: func() any {
	w, _ := flate.NewWriter(nil, flate.DefaultCompression) // fails only for an invalid level
	return w
}}

// seal returns the JSON of v, compressed, encrypted, and padded to at least minSize bytes.
func seal(db *store.DB, label string, v any, minSize int) ([]byte, error) {
	var b bytes.Buffer
	w := compressors.Get().(*flate.Writer)
	defer compressors.Put(w)
	w.Reset(&b)
	if err := json.NewEncoder(w).Encode(v); err != nil {
		return nil, err
	}
	if err := w.Close(); err != nil {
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
