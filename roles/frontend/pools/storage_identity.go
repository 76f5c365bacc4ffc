package pools

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"eucad/api/admin"
	"eucad/roles/frontend/storage"
	"eucad/roles/peer"
	"eucad/store"
	"eucad/store/backup/identity"
	"eucad/store/cloud"
)

// VerifyStorage returns an error if a disk was unmounted or replaced since the start.
func (p *Pools) VerifyStorage(ctx context.Context) error {
	own := identity.FrontEnd{Dir: p.Dir, Term: p.Term}
	return p.DB.Read(ctx, func(rx store.Rx) error { return own.Verify(ctx, rx) })
}

// StorageFindings turns the result of verifying a front end's storage into findings.
func StorageFindings(err error) ([]admin.Finding, error) {
	if m, ok := errors.AsType[*identity.Mismatch](err); ok {
		return []admin.Finding{{What: m.Cause, Fix: m.Fix}}, nil
	}
	return nil, err
}

// VerifyPool returns an error unless a volume server that has the pool id may create volumes of a zone.
func (p *Pools) VerifyPool(ctx context.Context, zone, id string) error {
	verify := func(rx store.Rx) error { return identity.VerifyPoolID(ctx, rx, zone, id) }
	if id == "" || p.DB.Read(ctx, verify) == nil {
		return nil
	}
	_, err := p.List(ctx, zone) // which binds a new pool
	if err == nil {
		err = p.DB.Read(ctx, verify)
	}
	if identity.IsMismatch(err) {
		return peer.Errorf(http.StatusConflict, peer.WrongHost, "%s", err)
	}
	return err
}

// AcceptPool makes the pool that a zone's server has now the zone's own.
func (p *Pools) AcceptPool(ctx context.Context, zone string) (out admin.Outcome, err error) {
	if zone = p.Zones.ClusterOf(zone); !slices.Contains(p.Zones.Clusters(), zone) {
		return out, cloud.Faultf(cloud.NoSuchEntity, "There is no zone %q.", cloud.Clip(zone))
	}
	ctx, cancel := context.WithTimeout(ctx, CallTime)
	defer cancel()
	s, err := p.Server(ctx, zone)
	if err == nil {
		out.Lines, err = storage.AcceptPool(ctx, p.DB, zone, s)
	}
	if err != nil {
		return out, cloud.Faultf("IncorrectState", "Cannot accept the volume pool of zone %s: %v.", zone, err)
	}
	return out, nil
}
