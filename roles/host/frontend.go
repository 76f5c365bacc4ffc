package host

import (
	"context"
	"errors"
	"path/filepath"

	"golang.org/x/sync/errgroup"

	"eucad/hyper/disk"
	"eucad/roles/config"
	"eucad/roles/frontend"
	"eucad/roles/frontend/lead"
	"eucad/roles/frontend/member"
	"eucad/store/base/trouble"
)

// RunFrontEnd plays a front end whose nodes are all elsewhere.
func RunFrontEnd(ctx context.Context, c config.Config) (err error) {
	if c.PeerListen == "" {
		c.PeerListen = "0.0.0.0:8774"
	}
	name, err := nodeName(c.Dir)
	if err != nil {
		return err
	}
	sockets := frontEndSockets(c)
	defer func() { err = errors.Join(err, sockets.close()) }()
	if c.Database != "" {
		troubles := &trouble.List{}
		troubles.Watch(sockets.troubles.All)
		m, err := member.Open(ctx, c, name, troubles)
		if err != nil {
			return err
		}
		return runMember(ctx, c, name, m, sockets, lead.Options{Troubles: troubles})
	}
	f, err := openFrontEnd(ctx, c, name, sockets)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	f.DB().Troubles().Watch(sockets.troubles.All)
	return f.Run(ctx)
}

// runMember is runLead until the cloud refuses this front end.
func runMember(
	ctx context.Context, c config.Config, name string, m *member.Member, sockets keptSockets, o lead.Options,
) error {
	api := sockets.API()
	o.FrontEnd.ListenAPI, o.Alone = api.Listen, api.Keep
	o.Admit, o.Deny, o.FrontEnd.ACME = m.Admit, &m.Deny, m.ACME()
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return m.Run(ctx) })
	g.Go(func() error { return runLead(ctx, c, name, o) })
	return g.Wait()
}

// runLead runs a front end that has a database. Of o.FrontEnd the caller sets only what concerns this host's guests.
func runLead(ctx context.Context, c config.Config, name string, o lead.Options) error {
	if err := addFrontEndOptions(&o.FrontEnd, c, name); err != nil {
		return err
	}
	return lead.Run(ctx, c, o)
}

// openFrontEnd builds the front end of a host that has no guests.
func openFrontEnd(ctx context.Context, c config.Config, name string, sockets keptSockets) (*frontend.FrontEnd, error) {
	o := frontend.Options{ListenAPI: sockets.listenAPI}
	if err := addFrontEndOptions(&o, c, name); err != nil {
		return nil, err
	}
	return frontend.Open(ctx, c, o)
}

// addFrontEndOptions sets the options that every front end on a real host has.
func addFrontEndOptions(o *frontend.Options, c config.Config, name string) error {
	images, err := disk.OpenStore(disk.StoreOptions{Dir: filepath.Join(c.Dir, "images")})
	if err != nil {
		return err
	}
	o.Name, o.Version, o.Doctor = name, config.Version, ownDoctor(c, name)
	o.Import, o.ImagePath, o.OpenImage, o.Export = importTo(images), images.Path, openFrom(images), images.Export
	return nil
}
