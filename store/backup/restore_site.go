package backup

import (
	"cmp"
	"context"
	"errors"
	"reflect"

	"eucad/store"
	"eucad/store/module/ec2"
)

// keepSites repeats a replaced store's revocations of site networks, and notes those whose settings differ.
func (r *Restrictions) keepSites(ctx context.Context, tx store.Tx, replaced string, newest bool) error {
	revoked, err1 := ec2.SiteGrants.ReadTombstones(replaced)
	later, err2 := store.ReadReplacedRows(ec2.SiteNetworks, replaced)
	r.Incomplete = r.Incomplete || cmp.Or(err1, err2) != nil
	for _, id := range revoked {
		g, ok, err := ec2.SiteGrants.Find(ctx, tx, id)
		if ok {
			r.SitesRevoked, err = append(r.SitesRevoked, g.VpcID), ec2.RevokeSite(ctx, tx, g)
		}
		if err := errors.Join(err, ec2.SiteGrants.PutTombstone(ctx, tx, id)); err != nil {
			return err
		}
	}
	sites, err := ec2.SiteNetworks.All(ctx, tx)
	for _, n := range sites {
		if newest && err2 == nil && !reflect.DeepEqual(later[n.ID], n) {
			r.SitesChanged = append(r.SitesChanged, n.Name)
		}
	}
	return err
}
