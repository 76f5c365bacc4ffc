package admin

import (
	"net/http"
	"strings"
	"time"

	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/module/rbin"
)

// maxBinPeriod is the longest period of AWS's retention rules.
const maxBinPeriod = 365 * 24 * time.Hour

// RecycleBin describes the safety net, and sums up the bin.
type RecycleBin struct {
	PeriodSeconds int64     `json:"period_seconds"` // 0 if the safety net is off
	Clients       bool      `json:"clients"`
	Entries       int       `json:"entries"`
	SizeGiB       int64     `json:"size_gib"`
	Evicted       int64     `json:"evicted"`
	LastEviction  time.Time `json:"last_eviction,omitzero"`
}

// A BinEntry is a volume, snapshot or image in the Recycle Bin.
type BinEntry struct {
	ID       string    `json:"id"`
	Account  string    `json:"account"`
	Zone     string    `json:"zone,omitempty"`
	Instance string    `json:"instance,omitempty"`
	SizeGiB  int64     `json:"size_gib"`
	ByRule   bool      `json:"by_rule"` // and not by the safety net
	Missing  bool      `json:"missing"` // its data is
	Entered  time.Time `json:"entered"`
	Expires  time.Time `json:"expires,omitzero"` // zero if only the operator can purge it

	ImageName string `json:"image_name,omitempty"`
}

func (s *Server) handleRecycleBin(mux *http.ServeMux) {
	mux.Handle("GET /recycle-bin", answer(s.recycleBin))
	mux.Handle("POST /recycle-bin", answer(s.setSafetyNet))
	mux.Handle("GET /recycle-bin/entries", answer(s.binEntries))
	mux.Handle("DELETE /recycle-bin/entries/{id}", answer(s.purgeBinEntry))
}

func (s *Server) recycleBin(r *http.Request) (out RecycleBin, err error) {
	entries, err := s.binEntries(r)
	if err != nil {
		return out, err
	}
	err = s.DB.Read(r.Context(), func(rx store.Rx) error {
		net, err := rbin.LoadSafetyNet(r.Context(), rx)
		out = RecycleBin{PeriodSeconds: int64(net.Retention.Seconds()), Clients: net.ProtectClients, Entries: len(entries),
			Evicted: net.Evictions.Count, LastEviction: net.Evictions.Last}
		return err
	})
	for _, e := range entries {
		out.SizeGiB += e.SizeGiB
	}
	return out, err
}

// setSafetyNet changes the settings that the request has.
func (s *Server) setSafetyNet(r *http.Request) (out RecycleBin, err error) {
	ctx, q := audited(r, "SetSafetyNet"), r.URL.Query()
	var period time.Duration
	if text := q.Get("period"); q.Has("period") && !strings.EqualFold(text, "off") {
		if period, err = clock.ParseDuration(text); err != nil || period != 0 && period < time.Hour || period > maxBinPeriod {
			return out, cloud.Faultf("InvalidParameterValue", "The period must be off, or from 1h to 365d, not %q.", text)
		}
	}
	err = s.DB.Write(ctx, func(tx store.Tx) error {
		if err := tx.Audit(ctx); err != nil {
			return err
		}
		return rbin.UpdateSafetyNet(ctx, tx, func(n *rbin.SafetyNet) {
			if q.Has("period") {
				n.Retention = period
			}
			if q.Has("clients") {
				n.ProtectClients = q.Get("clients") == "true"
			}
		})
	})
	if err != nil {
		return out, err
	}
	return s.recycleBin(r)
}

func (s *Server) binEntries(r *http.Request) (out []BinEntry, err error) {
	ctx := r.Context()
	err = s.DB.Read(ctx, func(rx store.Rx) error {
		out = []BinEntry{}
		all, err := ec2.BinEntries(ctx, rx, ec2.BinKinds...)
		for _, e := range all {
			entry := BinEntry{ID: e.ID, Account: e.AccountID, Zone: e.Zone, Instance: e.Recycled.InstanceID,
				SizeGiB: e.SizeGiB, ByRule: !e.Recycled.InSafetyNet(), Entered: e.Recycled.Entered,
				Missing: !e.Missing.IsZero() || e.State == cloud.SnapshotError}
			if err == nil && !e.Recycled.Unconfirmed {
				entry.Expires, err = e.Exit(ctx, rx)
			}
			if err == nil && store.Kind(cloud.ResourceType(e.ID)) == ec2.KindImage {
				var m cloud.Image
				m, _, err = ec2.Images.Find(ctx, rx, e.ID)
				entry.ImageName = m.Name
			}
			if !e.Purged() {
				out = append(out, entry)
			}
		}
		return err
	})
	return out, err
}

func (s *Server) purgeBinEntry(r *http.Request) (struct{}, error) {
	ctx := audited(r, "PurgeRecycleBinEntry")
	return struct{}{}, s.DB.Write(ctx, func(tx store.Tx) error {
		if err := ec2.PurgeBinEntry(ctx, tx, r.PathValue("id")); err != nil {
			return err
		}
		return tx.Audit(ctx)
	})
}
