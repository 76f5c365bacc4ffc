package orphan

import (
	"strings"
	"testing"

	"eucad/store/backup/content"
	"eucad/store/block"
	"eucad/store/cloud"
)

func TestMemoryImageIsNotAdopted(t *testing.T) {
	t.Parallel()
	s := &survey{volumes: map[string]block.Info{"vol-1": {Size: 1 << 30}}}
	s.records.Volumes = map[string]cloud.Volume{"vol-1": {ID: "vol-1", Type: cloud.MemoryVolume}}
	if err := new(Manager).addItem(t.Context(), s, content.Item{Kind: content.Volume, ID: "vol-1"}); err != nil {
		t.Fatal(err)
	}
	const want = "hibernated memory"
	o := s.find("vol-1")
	_, err := (&adoption{survey: s}).volume(t.Context(), o)
	if !strings.Contains(o.Details, want) || err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("listed as %q; adoption: %v", o.Details, err)
	}
}
