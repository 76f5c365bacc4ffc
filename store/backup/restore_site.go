package backup

import (
	"cmp"
	"context"
	"errors"
	"reflect"

	"eucad/store"
)

// keepSites repeats a replaced store's revocations of site networks, and notes those whose settings differ.
func (r *Restrictions) keepSites(ctx context.Context, tx store.Tx, replaced string, newest bool) error {
	revoked, err1 := store.SiteGrants.ReadTombstones(replaced)
	later, err2 := store.ReadReplacedRows(store.SiteNetworks, replaced)
	r.Incomplete = r.Incomplete || cmp.Or(err1, err2) != nil
	for _, id := range revoked {
		g, ok, err := store.SiteGrants.Find(ctx, tx, id)
		if ok {
			r.SitesRevoked, err = append(r.SitesRevoked, g.VpcID), tx.RevokeSite(ctx, g)
		}
		if err := errors.Join(err, store.SiteGrants.PutTombstone(ctx, tx, id)); err != nil {
			return err
		}
	}
	sites, err := store.SiteNetworks.All(ctx, tx)
	for _, n := range sites {
		if newest && err2 == nil && !reflect.DeepEqual(later[n.ID], n) {
			r.SitesChanged = append(r.SitesChanged, n.Name)
		}
	}
	return err
}
