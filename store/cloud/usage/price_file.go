package usage

import (
	"fmt"
	"sync/atomic"
)

// A PriceFile is a running cloud's price list. It is read for each use, so that changes apply at once. A nil one has no
// prices.
type PriceFile struct {
	path string
	good atomic.Pointer[Prices]
}

// NewPriceFile returns nil for the path "".
func NewPriceFile(path string) *PriceFile {
	if path == "" {
		return nil
	}
	return &PriceFile{path: path}
}

// Check returns the file's prices, or why it is refused.
func (f *PriceFile) Check() (*Prices, error) {
	if f == nil {
		return &Prices{}, nil
	}
	p, err := LoadPrices(f.path)
	if err == nil {
		f.good.Store(p)
	}
	return p, err
}

// Load is Check, but returns the last good prices while the file is refused. Their Warnings say so.
func (f *PriceFile) Load() (*Prices, error) {
	p, err := f.Check()
	if err == nil || f.good.Load() == nil {
		return p, err
	}
	last := *f.good.Load()
	last.refusal = fmt.Errorf("the last good prices apply, because the file is refused: %w", err)
	return &last, nil
}
