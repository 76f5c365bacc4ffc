package admin

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// A ServiceGuest says what an instance that eucad runs for a service does. Operators see it under its tenant's account.
type ServiceGuest struct {
	Service  string `json:"service"`
	Resource string `json:"resource,omitempty"` // the ARN of what it serves; absent while it is a spare
	Pack     string `json:"pack,omitempty"`
	Durable  bool   `json:"durable,omitempty"` // it has a database's volume, and migrates like a tenant's instance
}

// newServiceGuest returns nil for a tenant's own instance.
func newServiceGuest(i *cloud.Instance) *ServiceGuest {
	if i.Service == nil {
		return nil
	}
	return &ServiceGuest{i.Service.Service, i.Service.Resource, i.Service.Pack, i.Service.Durable}
}

// Name returns a text such as "lambda/resize:$LATEST", "lambda/spare" or "rds/shop".
func (g *ServiceGuest) Name() string {
	const nameField = 6 // of arn:aws:lambda:REGION:ACCOUNT:function:NAME
	fields := strings.SplitN(g.Resource, ":", nameField+1)
	return g.Service + "/" + cmp.Or(fields[len(fields)-1], "spare")
}

// endsByItself continues a sentence about a disposable guest on a drained node.
const endsByItself = "is a service guest, which ends after its current calls"

// tenantOf returns the ID of the account for which an instance runs.
func tenantOf(i *cloud.Instance) string {
	if i.Service != nil {
		return i.Service.Tenant
	}
	return i.AccountID
}

// tenantName returns the name of an account, or of the tenant whose companion it is.
func tenantName(account string) string { return strings.TrimSuffix(account, cloud.CompanionName("")) }

// tenantsOf returns the tenants of the companions that own some items, by the companions' IDs.
func tenantsOf[T any](ctx context.Context, rx store.Rx, items []T, account func(*T) string) (map[string]string, error) {
	owners, err := ownersOf(ctx, rx, items, account)
	tenants := map[string]string{}
	for id, a := range owners {
		if a.Tenant != "" {
			tenants[id] = a.Tenant
		}
	}
	return tenants, err
}

// withCompanion returns an account's ID, followed by that of its companion if it has one. "" stands for all accounts.
func withCompanion(ctx context.Context, rx store.Rx, account string) ([]string, error) {
	tenant, ok, err := store.Accounts.Find(ctx, rx, account)
	if !ok {
		return []string{account}, err
	}
	companion, ok, err := rx.Companion(ctx, &tenant)
	if !ok {
		return []string{account}, err
	}
	return []string{account, companion.ID}, nil
}

// serviceGuests returns those of a tenant, or of all (""), including the terminated ones.
func serviceGuests(ctx context.Context, rx store.Rx, tenant string) (all []cloud.Instance, _ error) {
	owners, err := withCompanion(ctx, rx, tenant)
	if owners = owners[1:]; tenant == "" {
		var companions []cloud.Account
		companions, err = rx.Companions(ctx)
		for _, a := range companions {
			owners = append(owners, a.ID)
		}
	}
	for _, id := range owners {
		guests, listErr := ec2.Instances.List(ctx, rx, id)
		all, err = append(all, guests...), cmp.Or(err, listErr)
	}
	return all, err
}

// durableNames returns the names of the databases' guests and volumes among some IDs.
func durableNames(ctx context.Context, rx store.Rx, ids []string) (map[string]string, error) {
	guests, err1 := ec2.Instances.Among(ctx, rx, ids)
	volumes, err2 := ec2.Volumes.Among(ctx, rx, ids)
	var tagged []owned
	for _, v := range volumes {
		if v.Service != "" {
			tagged = append(tagged, owned{v.AccountID, v.ID})
		}
	}
	found, err := nameTags(ctx, rx, tagged)
	if err = errors.Join(err1, err2, err); err != nil {
		return nil, err
	}
	for id, i := range guests {
		if g := newServiceGuest(i); g != nil && g.Durable {
			found[id] = g.Name()
		}
	}
	return found, nil
}

// serviceVCPUs returns what some guests take of their tenant's quota.
func serviceVCPUs(guests []cloud.Instance) (n int64) {
	for _, i := range guests {
		if !i.Ending() && i.Disposable() {
			n += int64(i.CPUs)
		}
	}
	return n
}

func isDisposable(i cloud.Instance) bool { return i.Disposable() }

// vacate answers DELETE /nodes/{name}/service-guests with whether it has cordoned the node.
func (s *Server) vacate(r *http.Request) (bool, error) {
	return s.evictServiceGuests(audited(r, "EvictServiceGuests"), r.PathValue("name"))
}

// evictServiceGuests empties a node that has only disposable guests, and reports whether it has cordoned it. Their
// calls get hostTime to finish, and the node as long again to remove them.
func (s *Server) evictServiceGuests(ctx context.Context, name string) (cordoned bool, err error) {
	const every = 250 * time.Millisecond
	for waited := time.Duration(0); waited < 2*hostTime; waited += every {
		var guests []cloud.Instance
		err = s.DB.Write(ctx, func(tx store.Tx) error {
			n, _, err1 := ec2.Nodes.Find(ctx, tx, name)
			residents, err2 := residentsOf(ctx, tx.Rx, name)
			instances, err3 := ec2.InstancesOnNode(ctx, tx.Rx, name)
			guests = slices.DeleteFunc(instances, func(i cloud.Instance) bool { return !i.Disposable() })
			switch err := errors.Join(err1, err2, err3); {
			case err != nil, len(guests) == 0, len(guests) < len(residents):
				guests = nil
				return err
			case n.Lost: // they hold no data, so this needs no consent
				guests = nil
				return ec2.Bury(ctx, tx, name)
			case n.Drain == "":
				cordoned = !n.Cordoned
				n.Cordoned, n.Drain = true, cloud.DrainLive
				return ec2.Nodes.Put(ctx, tx, n)
			case waited >= hostTime:
				return endServiceGuests(ctx, tx, guests, "its node is being removed")
			}
			return nil
		})
		if err != nil || guests == nil || !clock.Sleep(ctx, s.DB.Clock(), every) {
			break
		}
	}
	return cordoned, err
}

func endServiceGuests(ctx context.Context, tx store.Tx, guests []cloud.Instance, why string) (err error) {
	for _, i := range guests {
		err = errors.Join(err, ec2.EndServiceGuest(ctx, tx, i.ID, why))
	}
	return err
}
