package admin

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strconv"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// An InstancePage is a part of the instances, the newest first.
type InstancePage struct {
	Instances []ListedInstance `json:"instances"`
	Total     int              `json:"total"`
}

// pageOf reads the parameters skip and limit.
func pageOf(r *http.Request) (skip, limit int) {
	skip, _ = strconv.Atoi(r.FormValue("skip"))
	limit, _ = strconv.Atoi(r.FormValue("limit"))
	return max(skip, 0), max(limit, 0)
}

// instancePage answers GET /instance-page with the parameters account, skip and limit.
func (s *Server) instancePage(r *http.Request) (out InstancePage, err error) {
	ctx := r.Context()
	account, err := s.accountID(r)
	if err != nil {
		return out, err
	}
	skip, limit := pageOf(r)
	err = s.DB.Read(ctx, func(rx store.Rx) error {
		page, total, err := newestInstances(ctx, rx, account, skip, limit)
		if err != nil {
			return err
		}
		out.Total = total
		out.Instances, err = listed(ctx, rx, page...)
		return err
	})
	return out, err
}

// newestInstances counts an account's service guests among its instances.
func newestInstances(
	ctx context.Context, rx store.Rx, account string, skip, limit int,
) (page []cloud.Instance, total int, err error) {
	accounts, err := withCompanion(ctx, rx, account)
	if err == nil && len(accounts) == 1 {
		return ec2.NewestInstances(ctx, rx, account, skip, limit)
	}
	for _, id := range accounts {
		found, n, pageErr := ec2.NewestInstances(ctx, rx, id, 0, skip+limit)
		page, total, err = append(page, found...), total+n, errors.Join(err, pageErr)
	}
	slices.SortFunc(page, func(a, b cloud.Instance) int { return compareIDs(b, a) })
	page = page[min(skip, len(page)):]
	return page[:min(limit, len(page))], total, err
}

// An InstanceRow is a ListedInstance for a caller that follows the change feed.
type InstanceRow struct {
	ListedInstance
	Interfaces []string `json:"interfaces"` // their rows have its addresses
}

// instanceRows answers GET /instance-rows, in the order of the IDs. The parameters account and id narrow it.
func (s *Server) instanceRows(r *http.Request) (rows []InstanceRow, err error) {
	ctx := r.Context()
	account, err := s.accountID(r)
	if err != nil {
		return nil, err
	}
	err = s.DB.Read(ctx, func(rx store.Rx) error {
		instances, err := instancesAmong(ctx, rx, account, r.URL.Query()["id"])
		if err != nil {
			return err
		}
		all, err := listed(ctx, rx, instances...)
		for n, i := range all {
			rows = append(rows, InstanceRow{i, instances[n].Interfaces})
		}
		return err
	})
	return rows, err
}

// instancesAmong returns those of an account that have some IDs. "" is any account, and nil is any ID.
func instancesAmong(ctx context.Context, rx store.Rx, account string, ids []string) (all []cloud.Instance, _ error) {
	if ids == nil {
		return filterInstances(ctx, rx, ec2.InstanceFilter{Account: account})
	}
	found, err := ec2.Instances.Among(ctx, rx, ids)
	for _, id := range slices.Sorted(maps.Keys(found)) {
		if account == "" || tenantOf(found[id]) == account {
			all = append(all, *found[id])
		}
	}
	return all, err
}

// InstanceChoices are the sorted values by which the instances can be filtered.
type InstanceChoices struct {
	Accounts []string `json:"accounts"` // their names
	Nodes    []string `json:"nodes"`
	States   []string `json:"states"` // as ListedInstance.Condition has them
}

// Conditions that take the place of an instance's state.
const (
	Impaired  = "impaired"
	Migrating = "migrating"
)

// Condition returns Impaired, Migrating, or else the state.
func (i *ListedInstance) Condition() string {
	switch {
	case i.Impaired && i.State == string(cloud.Running):
		return Impaired
	case i.MigratingTo != "":
		return Migrating
	}
	return i.State
}

// instanceChoices answers GET /instance-choices.
func (s *Server) instanceChoices(r *http.Request) (out InstanceChoices, err error) {
	ctx := r.Context()
	err = s.DB.Read(ctx, func(rx store.Rx) error {
		accounts, err1 := tenantsWithInstances(ctx, rx)
		nodes, err2 := ec2.InstanceHosts(ctx, rx)
		states, err3 := conditions(ctx, rx)
		out = InstanceChoices{accounts, nodes, states}
		return errors.Join(err1, err2, err3)
	})
	return out, err
}

func conditions(ctx context.Context, rx store.Rx) (all []string, _ error) {
	counts, err1 := ec2.CountByState(ctx, rx)
	unusual, err2 := ec2.ImpairedOrMigrating(ctx, rx)
	if err := errors.Join(err1, err2); err != nil {
		return nil, err
	}
	for _, i := range unusual {
		l := ListedInstance{Instance: names{}.instance(i), Impaired: i.Impaired}
		counts[l.State]--
		counts[l.Condition()]++
	}
	for condition, n := range counts {
		if n > 0 {
			all = append(all, condition)
		}
	}
	slices.Sort(all)
	return all, nil
}
