package admin

import (
	"cmp"
	"context"
	"net/http"
	"regexp"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/usage"
	"eucad/store/module/formername"
)

// A UsageReport has a deleted account under its ID, because a newer account may have its name.
type UsageReport struct {
	*usage.Report
	DeletedAccounts map[string]string `json:"deleted_accounts,omitempty"` // their former names, by ID
}

// usage answers GET /usage with the parameters from, to, by, account and prices.
func (s *Server) usage(r *http.Request) (*UsageReport, error) {
	from, to, err := period(r)
	if err != nil {
		return nil, err
	}
	account, err := s.accountID(r)
	if err != nil {
		return nil, err
	}
	var report *usage.Report
	prices, err := cmp.Or(usage.NewPriceFile(r.FormValue("prices")), s.Prices).Load()
	if err == nil {
		report, err = usage.NewReport(r.Form["by"], prices)
	}
	if err != nil {
		return nil, cloud.Faultf("InvalidParameterValue", "%s", err)
	}
	report.Warnings = prices.Warnings(s.Types.Names(), s.Zones())
	names, err := s.reportNames(r.Context(), account)
	if err != nil {
		return nil, err
	}
	deleted := map[string]bool{}
	err = s.DB.Usage(r.Context(), account, from.Truncate(time.Hour), to.Truncate(time.Hour), func(u usage.Use) {
		if u.Account != "" && names[u.Account] == "" {
			deleted[u.Account] = true
		}
		u.Account = names.of(u.Account)
		report.Add(u)
	})
	if err != nil {
		return nil, err
	}
	report.Sort()
	former, err := s.formerNames(r.Context(), deleted)
	return &UsageReport{report, former}, err
}

func (s *Server) formerNames(ctx context.Context, deleted map[string]bool) (map[string]string, error) {
	all := map[string]string{}
	return all, s.DB.Read(ctx, func(rx store.Rx) error {
		for id := range deleted {
			name, err := formername.Of(ctx, rx, id)
			if err != nil {
				return err
			}
			if name != "" {
				all[id] = name
			}
		}
		return nil
	})
}

var idForm = regexp.MustCompile(`^([0-9]{12})?$`)

// accountID reads the parameter account: a name, or the id of one that may be gone; "" for all.
func (s *Server) accountID(r *http.Request) (id string, err error) {
	if id = r.FormValue("account"); idForm.MatchString(id) {
		return id, nil
	}
	err = s.DB.Read(r.Context(), func(rx store.Rx) error {
		a, err := find(r.Context(), rx, id)
		id = a.ID
		return err
	})
	return id, err
}
