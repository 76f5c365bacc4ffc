package host

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"testing"

	"eucad/api/admin"
	"eucad/roles/config"
	"eucad/roles/plan"
	"eucad/store/sql/postgres/pgtest"
)

func simulatedHost(t *testing.T, name, role string) config.Config {
	c := config.Default()
	c.Region = "eucad-1"
	c.Roles, c.Hypervisor, c.Listen, c.PeerListen = []string{role}, "sim", "127.0.0.1:0", freeAddr().String()
	var err error
	if c.Dir, err = os.MkdirTemp("", "eucad"); err != nil { // a socket's path has at most 108 bytes
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(c.Dir) })
	if err := os.WriteFile(filepath.Join(c.Dir, "name"), []byte(name), 0o600); err != nil {
		t.Fatal(err)
	}
	return c
}

// A --role all host becomes two halves when its cloud is migrated, and the node that joined it follows its head.
func TestMigratedHostKeepsItsPlace(t *testing.T) {
	t.Parallel()
	ctx, f, database := t.Context(), &testFront{t: t}, pgtest.URL(t)
	await := func(try func() error) {
		t.Helper()
		var err error
		f.eventually(func() bool { err = try(); return err == nil }, func() string { return err.Error() })
	}
	first, second := simulatedHost(t, "first", "all"), simulatedHost(t, "second", "node")
	f.background(func(ctx context.Context) error {
		if err := Run(ctx, first); !errors.Is(err, config.ErrRestart) {
			return err
		}
		c := first
		c.Database = database
		return RunHalves(ctx, c)
	}, func() error { return nil })

	api := admin.NewClient(first.Dir)
	var token admin.Token
	await(func() error { return api.Call(ctx, "POST", "/tokens?role=node&zone=eucad-1a", &token) })
	second.Join, second.TokenFile = first.PeerListen, filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(second.TokenFile, []byte(token.Token), 0o600); err != nil {
		t.Fatal(err)
	}
	creds, err := join(ctx, second)
	if err != nil {
		t.Fatal(err)
	}
	node := &remote{c: second, half: &headHalf{}}
	f.background(func(ctx context.Context) error { return node.play(ctx, creds) }, func() error { return nil })
	awaitLease := func(headAt string) {
		t.Helper()
		await(func() error {
			h := node.half.host.Load()
			if h == nil {
				return errors.New("the node has not started")
			}
			if hosts := h.agent.Hosts(); hosts.Hosts["first"].Addr != headAt || !hosts.IsGateway("first") {
				return fmt.Errorf("the node's plan has the hosts %+v", hosts)
			}
			_, err := node.grantors().Head(ctx, "first", plan.GrantRequest{})
			return err
		})
	}
	awaitLease(first.PeerListen)

	if _, err := api.MigrateDatabase(ctx, admin.DatabaseTarget{URL: database}, func(string) {}); err != nil {
		t.Fatal(err)
	}
	awaitLease(headAddr(netip.MustParseAddrPort(first.PeerListen)).String())
	head, err := headCredentials(first)
	if err != nil {
		t.Fatal(err)
	}
	var w plan.Welcome
	if err := json.Unmarshal(head.Welcome().More, &w); err != nil || w.Mesh != plan.MeshPrefix.Addr().Next() ||
		head.Identity().String() != "eucad://cluster/eucad-1a/first" {
		t.Errorf("the head is %s at %s in the mesh (%v), want the first address", head.Identity(), w.Mesh, err)
	}
}
