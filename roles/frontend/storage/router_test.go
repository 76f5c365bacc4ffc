package storage

import (
	"context"
	"testing"

	"eucad/roles/peer/volume"
	"eucad/store/block"
)

// A listedPool is a volume server of which only List is called.
type listedPool struct {
	volume.Server
	volumes []block.Info
}

func (p listedPool) List(context.Context) (block.Listing, error) {
	return block.Listing{Volumes: p.volumes}, nil
}

func TestIsBase(t *testing.T) {
	for _, tt := range []struct {
		name   string
		volume block.Info
		want   bool
	}{
		{"made from it", block.Info{ID: "vol-1", Base: "snap-1"}, true},
		{"made from another", block.Info{ID: "vol-1", Base: "snap-2"}, false},
		{"unreadable, so of any origin", block.Info{ID: "vol-1", Unreadable: true}, true},
	} {
		got, err := isBase(t.Context(), listedPool{volumes: []block.Info{tt.volume}}, "snap-1")
		if err != nil || got != tt.want {
			t.Errorf("a volume that is %s: isBase = %t, %v; want %t", tt.name, got, err, tt.want)
		}
	}
}
