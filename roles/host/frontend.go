package host

import (
	"context"
	"errors"
	"path/filepath"

	"eucad/hyper/disk"
	"eucad/roles/config"
	"eucad/roles/frontend"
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
	f, err := openFrontEnd(ctx, c, name)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	return f.Run(ctx)
}

// openFrontEnd builds the front end of a host that has no guests.
func openFrontEnd(ctx context.Context, c config.Config, name string) (*frontend.FrontEnd, error) {
	images, err := disk.OpenStore(disk.StoreOptions{Dir: filepath.Join(c.Dir, "images")})
	if err != nil {
		return nil, err
	}
	return frontend.Open(ctx, c, frontend.Options{Name: name, Version: config.Version, Import: importTo(images),
		Doctor:    ownDoctor(c, name),
		ImagePath: images.Path, OpenImage: openFrom(images), Export: images.Export})
}
