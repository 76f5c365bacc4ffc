package integration

import (
	"context"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"testing"

	"eucad/api/console/consoletest"
	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/cloud/usage"
)

func TestUsage(t *testing.T) {
	t.Parallel()
	prices := filepath.Join(t.TempDir(), "prices.json")
	setPrices := func(list string) {
		if err := os.WriteFile(prices, []byte(`{"Currency": "EUR", "Prices": [`+list+`]}`), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	setPrices("")
	s := consoletest.New(t, func(o *sim.Options) { o.Config.Prices = prices })
	b := s.Login(s.ReadOnlyUser())
	b.Get("/usage").Has("No usage in this period")

	s.Must(s.Write(t.Context(), func(_ context.Context, tx store.Tx) error {
		count := func(what, state string, n int64) {
			tx.Meter(usage.Event{Account: s.Root.Account, ID: "bucket", Op: usage.Takes, N: n,
				Kind: usage.Kind{What: what, State: state}})
		}
		count(usage.S3Requests, "read", 100)
		count(usage.S3Requests, "write", 20)
		count(usage.S3Traffic, "out", 3<<30)
		return nil
	}))
	b.Get("/usage").Has("No cost", "Usage in GB", "Usage in Requests", "S3 120.00 Requests", "S3 3.00 GB")

	setPrices(`{"What": "s3-requests", "Price": 0.5}`)
	p := b.Get("/usage?period=12-months&per=month&by=usage-type").
		Has("Total cost 60.00 EUR", "Month Usage type", "Requests-Tier1 20.00 Requests 10.00 EUR")
	p.Press("Show").Has("Requests-Tier2 100.00")
	b.Get("/usage?period=" + url.QueryEscape(consoletest.Hostile)).Has("60.00 EUR")
	s.Login(s.Other).Get("/usage").Has("No usage")
	s.Login(s.Root.AddUser("nobody")).Get("/usage").Is(http.StatusForbidden)
}
