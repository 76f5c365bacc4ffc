package admin

import (
	"cmp"
	"context"
	"log/slog"
	"net/http"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/traffic"
)

// A Limit is how much of something an account may have, and has.
type Limit struct {
	Kind    string `json:"kind"`
	Name    string `json:"name"`              // in AWS's words
	Service string `json:"service,omitempty"` // its code in Service Quotas
	Unit    string `json:"unit"`
	Per     string `json:"per"`
	Limit   *int64 `json:"limit"`          // null: as much as it likes
	Used    *int64 `json:"used,omitempty"` // of what is limited by account
	Default int64  `json:"default"`
}

// limits answers GET /accounts/{name}/limits.
func (s *Server) limits(r *http.Request) (out []Limit, err error) {
	ctx := r.Context()
	var a cloud.Account
	err = s.DB.Read(ctx, func(rx store.Rx) (err error) {
		a, err = find(ctx, rx, r.PathValue("name"))
		if err == nil {
			out, err = limitsOf(ctx, rx, &a)
		}
		return err
	})
	s.addTrafficUse(ctx, a.ID, out)
	s.addStoreUse(ctx, a.ID, out)
	s.addObjectUse(ctx, a.ID, out)
	return out, err
}

// setLimits answers POST /accounts/{name}/limits with the parameters set, each as
// cloud.Limits.Change has it. What the account has already stays.
func (s *Server) setLimits(r *http.Request) (out []Limit, err error) {
	ctx := audited(r, "SetLimits")
	var a cloud.Account
	err = s.DB.Write(ctx, func(tx store.Tx) (err error) {
		a, err = findActive(ctx, tx.Rx, r.PathValue("name"))
		if err != nil {
			return err
		}
		if err := a.Limits.ChangeAmong(tx.Quotas(), r.URL.Query()["set"]...); err != nil {
			return err
		}
		if err := store.Accounts.Put(ctx, tx, a); err != nil {
			return err
		}
		if out, err = limitsOf(ctx, tx.Rx, &a); err != nil {
			return err
		}
		return tx.Audit(ctx)
	})
	s.addTrafficUse(ctx, a.ID, out)
	s.addStoreUse(ctx, a.ID, out)
	s.addObjectUse(ctx, a.ID, out)
	return out, err
}

func limitsOf(ctx context.Context, rx store.Rx, a *cloud.Account) ([]Limit, error) {
	used, err := rx.Used(ctx, a.ID)
	guests, guestsErr := serviceGuests(ctx, rx, a.ID)
	var out []Limit
	for _, q := range rx.Quotas() {
		l := Limit{Kind: q.Kind, Name: q.Name, Service: q.Service, Unit: q.Unit, Per: q.Per, Default: q.Default}
		if n := a.Limits.OfQuota(&q); n != cloud.NoLimit {
			l.Limit = &n
		}
		if q.Counted() {
			l.Used = new(used[q.Kind])
		} else if q.Kind == cloud.QuotaServiceVCPUs {
			l.Used = new(serviceVCPUs(guests))
		}
		out = append(out, l)
	}
	return out, cmp.Or(err, guestsErr)
}

// addTrafficUse adds what messages, metrics and logs are charged. Limits stay usable while their databases are not.
func (s *Server) addTrafficUse(ctx context.Context, account string, limits []Limit) {
	add := func(rx traffic.Rx) error {
		for _, l := range limits {
			if l.Used == nil {
				continue
			}
			n, err := rx.Used(account, l.Kind)
			if err != nil {
				return err
			}
			*l.Used += n
		}
		return nil
	}
	for _, db := range s.Traffic {
		if !db.Exists() {
			continue
		}
		if err := db.Read(ctx, add); err != nil {
			slog.Warn("the use of an account's quotas is incomplete", "account", account, "err", err)
		}
	}
}

// addStoreUse adds the size of an account's rows and changes, rounded up. Counting them must not hold the writer.
func (s *Server) addStoreUse(ctx context.Context, account string, limits []Limit) {
	if len(limits) == 0 {
		return
	}
	rows, logged, err := s.DB.Charged(ctx, account)
	if err != nil {
		slog.Warn("the use of an account's quotas is incomplete", "account", account, "err", err)
		return
	}
	used := map[string]int64{cloud.QuotaStoreMiB: rows, cloud.QuotaStoreWrites: logged}
	for i := range limits {
		if bytes, ok := used[limits[i].Kind]; ok {
			limits[i].Used = new((bytes + 1<<20 - 1) >> 20)
		}
	}
}

// addObjectUse adds an account's buckets, and the size of their objects, rounded up.
func (s *Server) addObjectUse(ctx context.Context, account string, limits []Limit) {
	if len(limits) == 0 || s.ObjectUse == nil {
		return
	}
	has, err := s.ObjectUse(ctx, account)
	if err != nil {
		slog.Warn("the use of an account's quotas is incomplete", "account", account, "err", err)
		return
	}
	used := map[string]int64{cloud.QuotaBuckets: has.Buckets, cloud.QuotaObjects: (has.Bytes + 1<<30 - 1) >> 30}
	for i := range limits {
		if n, ok := used[limits[i].Kind]; ok {
			limits[i].Used = &n
		}
	}
}
