package replay

import (
	"encoding/hex"
	"slices"
)

// Provenance is what it takes to repeat a Result.
type Provenance struct {
	Version string   `json:"version"`
	Command []string `json:"command"`
	Inputs  []Input  `json:"inputs"`
}

// An Input is a file that a replay has read.
type Input struct {
	Kind   string `json:"kind"` // "trace", "nodes", "policy", "batch-log" or "backup"
	Name   string `json:"name"`
	SHA256 string `json:"sha256"` // of its bytes, before any decompression
}

// Add records an input. Copies of p do not change.
func (p *Provenance) Add(kind, name string, sum []byte) {
	p.Inputs = append(slices.Clip(p.Inputs), Input{kind, name, hex.EncodeToString(sum)})
}
