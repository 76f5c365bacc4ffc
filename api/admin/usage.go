package admin

import (
	"cmp"
	"context"
	"net/http"
	"regexp"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/usage"
)

// usage answers GET /usage with the parameters from, to, by, account and prices.
func (s *Server) usage(r *http.Request) (*usage.Report, error) {
	from, to, err := period(r)
	if err != nil {
		return nil, err
	}
	account, err := s.accountID(r)
	if err != nil {
		return nil, err
	}
	var report *usage.Report
	prices, err := usage.LoadPrices(cmp.Or(r.FormValue("prices"), s.Prices))
	if err == nil {
		report, err = usage.NewReport(r.Form["by"], prices)
	}
	if err != nil {
		return nil, cloud.Faultf("InvalidParameterValue", "%s", err)
	}
	names, err := s.accountNames(r.Context())
	if err != nil {
		return nil, err
	}
	err = s.DB.Usage(r.Context(), account, from.Truncate(time.Hour), to.Truncate(time.Hour), func(u usage.Use) {
		u.Account = names.of(u.Account)
		report.Add(u)
	})
	report.Sort()
	return report, err
}

// period reads the parameters from and to, in UTC unless they say otherwise. Left out, they leave nothing out.
func period(r *http.Request) (from, to time.Time, err error) {
	read := func(text string) time.Time {
		if ago, err := time.ParseDuration(text); err == nil {
			return time.Now().Add(-ago)
		}
		for _, form := range []string{"2006-01", time.DateOnly, "2006-01-02T15", "2006-01-02T15:04", time.RFC3339} {
			if t, err := time.Parse(form, text); err == nil {
				return t
			}
		}
		err = cloud.Faultf("InvalidParameterValue",
			"%q is no time like 2026-12-24 or 2026-12-24T18:00, or 2h for so long ago.", text)
		return time.Time{}
	}
	from, to = read(cmp.Or(r.FormValue("from"), "1970-01")), read(cmp.Or(r.FormValue("to"), "9999-01"))
	if err == nil && !from.Before(to) {
		err = cloud.Faultf("InvalidParameterValue", "The time from %s to %s is none.", from.Format(time.DateTime),
			to.Format(time.DateTime))
	}
	return from, to, err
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

// names are those of accounts, by their ids.
type names map[string]string

// of returns the name of an account, or its id if it is gone.
func (n names) of(id string) string { return cmp.Or(n[id], id) }

func (s *Server) accountNames(ctx context.Context) (names, error) {
	n := names{}
	return n, s.DB.Read(ctx, func(rx store.Rx) error {
		all, err := store.Accounts.All(ctx, rx)
		for _, a := range all {
			n[a.ID] = a.Name
		}
		return err
	})
}
