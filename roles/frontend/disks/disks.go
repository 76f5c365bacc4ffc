// Package disks keeps the data that volumes are made of: image files and the blocks of snapshots. It hands them to
// volume servers, imports and exports them, shares them among front ends, collects unused ones, and checks the cloud's
// stored data against its records.
package disks

import (
	"path/filepath"

	"eucad/api/admin"
	"eucad/api/s3"
	"eucad/roles/config"
	"eucad/roles/frontend/gate"
	"eucad/roles/frontend/guests"
	"eucad/roles/frontend/pools"
	"eucad/roles/frontend/recycle"
	"eucad/roles/frontend/runner"
	"eucad/roles/frontend/transfer"
	"eucad/roles/frontend/zones"
	"eucad/store"
	"eucad/store/sql/postgres"
	"eucad/store/traffic"
)

// An ImageDir works on the image files of this host. Import, ImagePath and OpenImage are required.
type ImageDir struct {
	Import    admin.Importer                   // stores a disk image, kernel or ramdisk
	ImagePath func(hash string) (string, bool) // returns the file that holds an image's content
	OpenImage func(hash string) (Image, error) // opens that content for reading as a disk
	IsBase    func(hash string) bool           // reports whether a disk here is based on it; nil without guests
	Export    Exporter                         // without it, export tasks fail
}

// Options are what Disks use.
type Options struct {
	ImageDir
	DB                  *store.DB
	Config              config.Config
	Term                *postgres.Term
	S3                  *s3.Server // with the object store
	Messages, Telemetry *traffic.DB
	Zones               *zones.Zones
	Guests              *guests.Guests
	Gate                *gate.Gate
	Pools               *pools.Pools
}

// Disks are the images and snapshots of a cloud.
type Disks struct {
	Options
	Images   *ImageFiles
	Contents *Contents

	mover *transfer.Mover
	bin   *recycle.Collector
}

// New returns the disks of a cloud. Call Images.Close after their tasks have ended.
func New(o Options) *Disks {
	d := &Disks{Options: o, Images: newImageFiles(filepath.Join(o.Config.Dir, "images"), o)}
	d.Contents = &Contents{Disks: o.S3.Store.Disks(), db: o.DB, open: o.OpenImage, files: d.Images,
		images: map[string]Image{}, shares: d.newShares(), clusterOf: o.Zones.ClusterOf}
	d.mover, d.bin = d.newMover(), recycle.New(o.DB, d.binStorage())
	return d
}

// Tasks returns the background work on disks, except for ImageCollector, which is a loop of EC2.
func (d *Disks) Tasks() []runner.Task {
	return []runner.Task{
		{Name: "transfers", Run: d.mover.Run},
		{Name: "Recycle Bin", Run: d.bin.Run},
		{Name: "disk shares", Run: d.Contents.shares.Run},
		{Name: "image sync", Run: d.syncImages},
		{Name: "audit sync", Run: d.syncTrail},
	}
}
