package peer

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"eucad/store/cloud"
)

// The front end refuses a replaced node also through a head that has not learned of the replacement.
func TestRelayStatesGeneration(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newRelayed(t, whoami, nil)
		deny := s.auth.Deny
		s.fe.deny = &DenyList{} // the head keeps the other list
		s.fe.deny.Set([]string{cloud.Generation{Identity: node1.String(), Number: 7}.String()})
		call := func(generation uint64) error {
			node := s.host(node1)
			if err := node.Renew(t.Context(), func(ctx context.Context, in RenewRequest) (Issued, error) {
				return s.auth.issue(ctx, in.CSR, node1, generation)
			}); err != nil {
				t.Fatal(err)
			}
			c := s.client(node, "head", head1)
			c.calls.generation = 9 // only the certificate counts
			return c.Call(t.Context(), http.MethodGet, "/frontend/who", nil, nil)
		}
		wantCode(t, call(0), Denied)
		wantCode(t, call(6), Denied)
		deny.Set(s.fe.deny.Entries())
		if err := call(7); err != nil {
			t.Error(err)
		}
	})
}

func TestReusableTokenRefusesOlderRelease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newRelayed(t, whoami, nil).auth
		token, record, err := a.NewReusableToken(node1.Name, node1.Zone, 0)
		if err := errors.Join(err, a.Tokens.Add(t.Context(), record)); err != nil {
			t.Fatal(err)
		}
		_, err = a.tryJoin(t.Context(), joinRequest{Token: token.ID, Secret: token.Secret[:], Host: node1})
		if err == nil || !strings.Contains(err.Error(), "too old") {
			t.Errorf("got %v", err)
		}
	})
}
