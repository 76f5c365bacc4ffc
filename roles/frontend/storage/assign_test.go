package storage

import (
	"strings"
	"testing"

	"eucad/store/cloud"
)

// served returns a volume of a server. Each attachment is INSTANCE@NODE.
func served(server string, attachments ...string) cloud.Volume {
	v := cloud.Volume{Server: server}
	for n, text := range attachments {
		var a cloud.VolumeAttachment
		if a.InstanceID, a.Holder, _ = strings.Cut(text, "@"); n == 0 {
			v.VolumeAttachment = a
		} else {
			v.Others = append(v.Others, a)
		}
	}
	return v
}

func TestChooseServer(t *testing.T) {
	s := servers{
		pool: cloud.VolumePool{Shared: "x", Servers: []string{"a", "b", "c", "dead", "drained", "silent"}},
		up:   map[string]bool{"a": true, "b": true, "c": true, "drained": true},
		down: map[string]bool{"dead": true}, drained: map[string]bool{"drained": true},
		load: map[string]int{"a": 5, "b": 5, "c": 1},
	}
	for _, tt := range []struct {
		name    string
		volumes []cloud.Volume
		want    string
	}{
		{"detached", []cloud.Volume{served("b")}, "b"},
		{"new", []cloud.Volume{served("", "i@b")}, "b"},
		{"follows its instance", []cloud.Volume{served("a", "i@b"), served("c", "i@b")}, "b"},
		{"node without the pool", []cloud.Volume{served("b", "i@plain"), served("a", "i@plain")}, "b"},
		{"server is down", []cloud.Volume{served("dead", "i@plain")}, "c"},
		{"server was removed", []cloud.Volume{served("gone")}, "c"},
		{"server is restarting", []cloud.Volume{served("silent")}, "silent"},
		{"node is restarting", []cloud.Volume{served("a", "i@silent")}, "a"},
		{"server is drained", []cloud.Volume{served("drained")}, "c"},
		{"guest stays on a drained node", []cloud.Volume{served("drained", "i@drained")}, "drained"},
		{"multi-attach", []cloud.Volume{served("b", "i@a"), served("a", "j@b"), served("b", "j@b", "i@a")}, "b"},
		{"multi-attach, server is down", []cloud.Volume{served("dead", "i@dead", "j@b"), served("dead", "i@dead")}, "b"},
	} {
		if all := groups(tt.volumes); len(all) != 1 || len(all[0]) != len(tt.volumes) {
			t.Errorf("%s: groups = %v, want one", tt.name, all)
		} else if got := s.choose(all[0]); got != tt.want {
			t.Errorf("%s: server = %q, want %q", tt.name, got, tt.want)
		}
	}
}
