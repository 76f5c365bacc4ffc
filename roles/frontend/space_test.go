package frontend

import (
	"context"
	"net"
	"net/http"
	"testing"

	"eucad/roles/peer"
	"eucad/roles/peer/volume"
	"eucad/store/block"
)

type fixedSpace struct{ volume.Server }

func (fixedSpace) Space(context.Context) (used, total int64, err error) { return 3, 7, nil }

// serveVolumes runs h as a head, and returns the front end's client of it.
func (s *site) serveVolumes(t *testing.T, head *peer.Credentials, h http.Handler) volume.There {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go peer.NewServer(peer.ServerOptions{Credentials: head, Version: testVersion, Handler: h}).Serve(t.Context(), l)
	own, err := s.f.Hosts.Peers.Authority.Credentials(t.Context(), s.opt.Name)
	if err != nil {
		t.Fatal(err)
	}
	c := peer.NewClient(peer.ClientOptions{Address: l.Addr().String(), Peer: head.Identity(), Credentials: own,
		Version: testVersion})
	t.Cleanup(func() { c.Close() })
	return volume.There{Client: c}
}

func TestSpaceOfRemoteHead(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	head := s.join(peer.Cluster, "az1", "h1").creds
	ask := func(h http.Handler) (used, total int64, err error) {
		return volume.Space(t.Context(), s.serveVolumes(t, head, h))
	}
	if used, total, err := ask(volume.Handler(fixedSpace{})); used != 3 || total != 7 || err != nil {
		t.Errorf("got %d of %d (%v), want 3 of 7", used, total, err)
	}
	b, err := block.Open(block.Options{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	if used, total, err := ask(volume.Handler(volume.Here{Server: b})); total == 0 || err != nil {
		t.Errorf("a directory: got %d of %d (%v)", used, total, err)
	}
}
