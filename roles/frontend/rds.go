package frontend

import (
	"crypto/tls"
	"time"

	"eucad/api/rds/control"
	"eucad/roles/peer"
	"eucad/store/cloud/authority"
)

func (f *FrontEnd) newRDS() *control.Manager {
	return control.New(control.Options{DB: f.db, Guests: f.functions.guests, Objects: f.objects.Store,
		Certify: func(ca authority.State, names []string, lifetime time.Duration) (*tls.Certificate, error) {
			return peer.FixedCA(ca).Server(names, lifetime)
		}})
}
