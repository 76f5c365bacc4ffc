package instance

import (
	"context"
	"strings"

	"eucad/api/ec2/action"
	"eucad/api/ec2/group"
	"eucad/api/ec2/image"
	"eucad/api/ec2/volume"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// Found is what a launch names and what follows from that: all that it reads
// and that launches do not change. It does not change once it is made.
type found struct {
	rev   uint64 // of the store
	image cloud.Image
	disks []volume.Disk // of the image; a request's own go on top

	kernelID, kernelHash   string
	ramdiskID, ramdiskHash string
	publicKey              string

	subnets []cloud.Subnet               // in one of which the primary interface may be
	public  map[string]cloud.PublicRange // where addresses in their zones come from
	groups  []string                     // of the primary interface, when that is a new one
	names   group.Names
	account cloud.Account // the caller
}

// foundKinds are the kinds of the rows that found is read from.
var foundKinds = []store.Kind{ec2.KindImage, ec2.KindSnapshot, ec2.KindKeyPair, ec2.KindVpc, ec2.KindSubnet,
	ec2.KindGroup, ec2.KindCluster, store.KindAccount}

// findings are what launches have named of late, by foundKey: those that launch
// much name the same again and again, and reading that takes a fifth of the time
// of the one transaction that writes. Only that uses them.
type findings map[string]*found

// maxFindings bounds them: some MiB. When there are more all go.
const maxFindings = 1000

// foundKey tells launches apart that do not name the same.
func (l *launch) foundKey(account string) string {
	n := &l.nics[0]
	parts := []string{account, l.imageID, l.kernelID, l.ramdiskID, l.keyName, l.zone, n.subnetID, n.existing}
	parts = append(append(append(parts, n.groups...), ""), n.groupNames...)
	return strings.Join(parts, "\n")
}

// find returns what the launch names, as it is now.
func (s *Server) find(ctx context.Context, tx store.Tx, l *launch) (*found, error) {
	key := l.foundKey(action.Account(ctx))
	if f := s.findings[key]; f != nil && tx.Unchanged(f.rev, foundKinds...) {
		l.found = f
		return f, nil
	}
	f := &found{rev: s.DB.Rev(), names: group.Names{}, public: map[string]cloud.PublicRange{}}
	if err := f.read(ctx, tx, s, l); err != nil {
		return nil, err
	}
	if l.nics[0].existing == "" { // else it rests on an interface, which launches do change
		if len(s.findings) >= maxFindings || s.findings == nil {
			s.findings = findings{}
		}
		s.findings[key] = f
	}
	l.found = f
	return f, nil
}

// read looks up what the launch names.
func (f *found) read(ctx context.Context, tx store.Tx, s *Server, l *launch) (err error) {
	if f.account, _, err = store.Accounts.Find(ctx, tx, action.Account(ctx)); err != nil {
		return err
	}
	if err := f.readImage(ctx, tx, l); err != nil {
		return err
	}
	if f.disks, err = imageDisks(ctx, tx, f.image); err != nil {
		return err
	}
	if f.subnets, err = l.subnetsFor(ctx, tx, s.Cfg.Zones()); err != nil {
		return err
	}
	for _, sub := range f.subnets {
		if f.public[sub.Zone], err = s.PublicRange(ctx, tx.Rx, sub.Zone); err != nil {
			return err
		}
	}
	if n := &l.nics[0]; n.existing == "" {
		f.groups, err = f.names.Resolve(ctx, tx, f.subnets[0].VpcID, n.groups, n.groupNames)
	}
	return err
}

// readImage looks up the image, what instances of it boot with besides it (what
// the request names, or what the image brings), and the key.
func (f *found) readImage(ctx context.Context, tx store.Tx, l *launch) (err error) {
	m, err := action.Get(ctx, tx, ec2.Images, l.imageID)
	switch {
	case err != nil:
		return err
	case m.State != "available":
		return cloud.Faultf("InvalidAMIID.Unavailable", "The image ID '%s' is not available; it is %s.", m.ID, m.State)
	}
	f.image = m
	if f.kernelID = l.kernelID; f.kernelID != "" {
		f.kernelHash, err = image.BootHash(ctx, tx, "kernel", f.kernelID)
	} else {
		f.kernelID = m.KernelID
		f.kernelHash, err = image.BootHashOf(ctx, tx, &m, "kernel", f.kernelID)
	}
	if err != nil {
		return err
	}
	if f.ramdiskID = l.ramdiskID; f.ramdiskID != "" {
		f.ramdiskHash, err = image.BootHash(ctx, tx, "ramdisk", f.ramdiskID)
	} else {
		f.ramdiskID = m.RamdiskID
		f.ramdiskHash, err = image.BootHashOf(ctx, tx, &m, "ramdisk", f.ramdiskID)
	}
	if err != nil || l.keyName == "" {
		return err
	}
	k, err := action.KeyPair(ctx, tx.Rx, l.keyName)
	f.publicKey = k.PublicKey
	return err
}
