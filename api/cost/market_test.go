package cost

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"eucad/api/service"
	"eucad/api/sigv4"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/usage"
	"eucad/store/module/ec2"
	"eucad/store/storetest"
)

// An on-demand hour costs 1 + 2 × 0.5 = 2, and an hour of a Capacity Block 2 + 2 × 0.5 = 3.
const marketPrices = `{"Prices": [{"What": "instance", "Market": "capacity-block", "Price": 2},
	{"What": "instance", "Price": 1}, {"What": "vcpu", "Price": 0.5}, {"What": "host", "Type": "m5", "Price": 10}]}`

// useMarkets records four hours of usage in each market, with a roll-up in the middle of an hour.
func useMarkets(t *testing.T, db *store.DB) {
	instance := func(id, market, in string) usage.Event {
		return usage.Event{Account: "1", ID: id, N: 1, In: in,
			Kind: usage.Kind{What: usage.Instance, Type: "m5.large", Zone: "a", State: usage.Running, CPUs: 2, Market: market}}
	}
	reserved := func(id, market, typ string, slots, missing int64) usage.Event {
		e := usage.Reserved{Market: market, Type: typ, Zone: "a", CPUs: 2, Slots: slots, Missing: missing}.Event()
		e.Account, e.ID = "1", id
		return e
	}
	after := func(d time.Duration, spotPrice float64, events ...usage.Event) {
		time.Sleep(d)
		err := db.Write(t.Context(), func(tx store.Tx) error {
			for _, e := range events {
				tx.Meter(e)
			}
			ec2.MeterSpotPrice(tx, "a", "m5.large", spotPrice)
			ec2.MeterSpotPrice(tx, "b", "m5.large", 100)
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	after(0, 0.5, instance("i-1", "", ""), instance("i-2", usage.Spot, ""),
		instance("i-3", usage.CapacityReservation, "cr-1"), reserved("cr-1", usage.CapacityReservation, "m5.large", 3, 0),
		reserved("cr-2", usage.CapacityBlock, "m5.large", 2, 0), instance("i-4", usage.CapacityBlock, "cr-2"),
		reserved("h-1", usage.DedicatedHost, "m5", 1, 0))
	after(90*time.Minute, 1, instance("i-5", usage.DedicatedHost, "h-1"))
	if err := db.RollUpUsage(t.Context(), 24*time.Hour); err != nil {
		t.Fatal(err)
	}
	after(30*time.Minute, 1, usage.Event{Op: usage.Deleted, Account: "1", ID: "i-3"})
	after(time.Hour, 0.25, reserved("cr-1", usage.CapacityReservation, "m5.large", 3, 1))
	time.Sleep(time.Hour)
}

func TestMarkets(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		prices := filepath.Join(t.TempDir(), "prices")
		if err := os.WriteFile(prices, []byte(marketPrices), 0o600); err != nil {
			t.Fatal(err)
		}
		db, err := storetest.Open(t, prices+".db")
		if err != nil {
			t.Fatal(err)
		}
		defer db.Close()
		useMarkets(t, db)

		h := &service.Handler{
			Verify: func(*http.Request, []byte) (sigv4.Identity, error) { return sigv4.Identity{AccountID: "1"}, nil }}
		h.Add(New(service.Deps{DB: db, Site: cloud.Site{Region: "r"}}, usage.NewPriceFile(prices)))
		w, r := httptest.NewRecorder(), httptest.NewRequest("POST", "/", strings.NewReader(`{"Granularity": "DAILY",
			"TimePeriod": {"Start": "2000-01-01", "End": "2000-01-02"}, "Metrics": ["UsageQuantity", "UnblendedCost"],
			"GroupBy": [{"Type": "DIMENSION", "Key": "PURCHASE_TYPE"}, {"Type": "DIMENSION", "Key": "USAGE_TYPE"}]}`))
		r.Header.Set("X-Amz-Target", "AWSInsightsIndexService.GetCostAndUsage")
		h.ServeHTTP(w, r)
		var out output
		if json.Unmarshal(w.Body.Bytes(), &out) != nil || w.Code != http.StatusOK {
			t.Fatal(w.Body)
		}
		got := ""
		for _, g := range out.ResultsByTime[0].Groups {
			got += fmt.Sprintf("\n%s %s h cost %s", g.Keys, g.Metrics["UsageQuantity"].Amount, g.Metrics["UnblendedCost"].Amount)
		}
		// Idle slots: 2 for two hours, 3 for one, and 2 in the hour in which one is missing.
		// Spot: 1.5 hours at 0.5, 1.5 at 1, and 1 at 0.25.
		const want = `
[Capacity Blocks BoxUsage:m5.large] 4 h cost 0
[Capacity Blocks CapacityBlockFee:m5.large] 8 h cost 24
[Capacity Reservations BoxUsage:m5.large] 2 h cost 2
[Capacity Reservations Reservation:m5.large] 11 h cost 0
[Capacity Reservations UnusedBox:m5.large] 9 h cost 18
[Capacity Reservations vCPU-Hours] 4 h cost 2
[Dedicated Hosts HostBoxUsage:m5.large] 2.5 h cost 0
[Dedicated Hosts HostUsage:m5] 4 h cost 40
[On Demand Instances BoxUsage:m5.large] 4 h cost 4
[On Demand Instances vCPU-Hours] 8 h cost 4
[Spot Instances SpotUsage:m5.large] 4 h cost 2.5`
		if got != want {
			t.Errorf("got:%s\nwant:%s", got, want)
		}
	})
}
