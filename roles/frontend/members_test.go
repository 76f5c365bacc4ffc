package frontend

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"eucad/roles/frontend/member"
	"eucad/roles/peer"
	"eucad/store"
	"eucad/store/module/ec2"
)

func TestOnlyFrontEndsGetKeys(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	_, err := s.f.Hosts.Peers.CreateToken(t.Context(), "frontend", "", "", time.Hour)
	if !strings.Contains(fmt.Sprint(err), "eucad database migrate") {
		t.Errorf("a front end's token on SQLite: %v", err)
	}
	for _, role := range []peer.Role{peer.Node, peer.Cluster} {
		err := s.join(role, "az1", "keys-"+string(role)).Call(t.Context(), "GET", member.KeysPath, nil, new(member.Keys))
		if peer.ErrorCode(err) != peer.WrongRole {
			t.Errorf("a %s asks for the keys: %v", role, err)
		}
	}
}

// The head of a --role all host has the name, the key and the mesh address of its front end.
func TestHeadSharesNameWithFrontEnd(t *testing.T) {
	t.Parallel()
	s, dir := newSite(t), t.TempDir()
	front := peer.Identity{Role: peer.FrontEnd, Name: "both"}
	key, err := peer.HostKeyHash(dir)
	if err != nil {
		t.Fatal(err)
	}
	s.write(func(tx store.Tx) error {
		_, err := ec2.ClaimHost(t.Context(), tx, front.String(), key)
		return err
	})
	before, err := s.f.Hosts.Peers.Authority.WelcomeOf(t.Context(), front)
	if err != nil {
		t.Fatal(err)
	}
	for role, dir := range map[peer.Role]string{peer.Cluster: t.TempDir(), peer.Node: dir} {
		_, err := s.try(peer.JoinOptions{Token: s.token(role, "az1"), Name: "both", Dir: dir})
		if peer.ErrorCode(err) != peer.NameTaken {
			t.Errorf("another host joins as the %s of that name: %v", role, err)
		}
	}
	head, err := s.try(peer.JoinOptions{Token: s.token(peer.Cluster, "az1"), Name: "both", Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	if got, want := string(head.Welcome().More), string(before.More); got != want {
		t.Errorf("the head's welcome is %s, want %s", got, want)
	}
}
