package admin

import (
	"crypto/rand"
	"errors"
	"net/http"

	"eucad/store"
	"eucad/store/module/console"
)

// A Revocation names the account whose sessions were revoked.
type Revocation struct {
	Account string `json:"account"`
	Name    string `json:"name"`
}

// revokeSessions answers POST /accounts/{name}/revoke-sessions.
func (s *Server) revokeSessions(r *http.Request) (out Revocation, err error) {
	ctx := audited(r, "RevokeSessions")
	err = s.DB.Write(ctx, func(tx store.Tx) error {
		a, err := findActive(ctx, tx.Rx, r.PathValue("name"))
		if err != nil {
			return err
		}
		logins, err := console.Sessions.List(ctx, tx, a.ID)
		for i := 0; err == nil && i < len(logins); i++ {
			err = console.Sessions.Delete(ctx, tx, logins[i])
		}
		if err != nil {
			return err
		}
		out, a.SessionEpoch = Revocation{a.ID, a.Name}, rand.Text()
		return errors.Join(store.Accounts.Put(ctx, tx, a), tx.Audit(ctx))
	})
	return out, err
}
