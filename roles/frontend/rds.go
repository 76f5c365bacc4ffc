package frontend

import (
	"crypto/tls"
	"time"

	"eucad/api/rds/control"
	"eucad/api/rds/monitor"
	"eucad/roles/peer"
	"eucad/store/cloud/authority"
)

func (f *FrontEnd) newRDS() *control.Manager {
	return control.New(control.Options{DB: f.db, Guests: f.functions.guests, Objects: f.objects.Store,
		Certify: func(ca authority.State, names []string, lifetime time.Duration) (*tls.Certificate, error) {
			return peer.FixedCA(ca).Server(names, lifetime)
		}})
}

func (f *FrontEnd) newRDSMonitor() *monitor.Monitor {
	m := &monitor.Monitor{Deps: f.deps, Series: f.Series, Guest: f.rds.Guest}
	if f.opt.Development.Databases != nil {
		m.Guest = f.opt.Development.Databases
	}
	return m
}
