package cost

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"eucad/api/cost/wire"
	"eucad/api/protocol"
	"eucad/api/service"
	"eucad/api/sigv4"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/usage"
	"eucad/store/storetest"
)

// served returns the API of a cloud in which, from 31 January 2000 on, two accounts had a tagged instance and a
// volume of 31 GiB for 36 hours. It is called in a bubble.
func served(t *testing.T) func(request string) (string, error) {
	time.Sleep(30 * 24 * time.Hour)
	prices := filepath.Join(t.TempDir(), "prices")
	db, err := storetest.Open(t, prices+".db")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	err = db.Write(t.Context(), func(tx store.Tx) error {
		for _, a := range []string{"1", "2"} {
			tx.Meter(usage.Event{Account: a, ID: "i" + a, N: 1,
				Kind: usage.Kind{What: usage.Instance, Type: "t3.nano", State: usage.Running, CPUs: 2, MemoryMiB: 512}})
			tx.Meter(usage.Event{Account: a, ID: "i" + a, Op: usage.Tagged, Key: "team", Value: "x"})
			tx.Meter(usage.Event{Account: a, ID: "v" + a, N: 31, Kind: usage.Kind{What: usage.Volume, Type: "gp3"}})
		}
		return os.WriteFile(prices, []byte(`{"Currency": "EUR", "Prices": [{"What": "instance", "Price": 0.5}]}`), 0o600)
	})
	if err != nil {
		t.Fatal(err)
	}
	time.Sleep(36 * time.Hour)
	h := &service.Handler{
		Verify: func(*http.Request, []byte) (sigv4.Identity, error) { return sigv4.Identity{AccountID: "1"}, nil }}
	h.Add(New(service.Deps{DB: db, Site: cloud.Site{Region: "r"}}, usage.NewPriceFile(prices)))
	return func(request string) (string, error) {
		w, r := httptest.NewRecorder(), httptest.NewRequest("POST", "/", strings.NewReader(request))
		r.Header.Set("X-Amz-Target", "AWSInsightsIndexService.GetCostAndUsage")
		h.ServeHTTP(w, r)
		var out output
		if json.Unmarshal(w.Body.Bytes(), &out) != nil || w.Code != http.StatusOK {
			return "", errors.New(w.Body.String())
		}
		return fmt.Sprint(out.ResultsByTime), nil
	}
}

// What a case says of a request comes after this, and so counts.
const request = `{"Granularity": "DAILY", "TimePeriod": {"Start": "2000-01-31", "End": "2000-02-01"},
	"Metrics": ["UsageQuantity"], `

var cases = [][2]string{
	{`"Granularity": "MONTHLY", "TimePeriod": {"Start": "2000-01-31", "End": "2000-02-10"},
		"Metrics": ["UNBLENDED_COST"]`,
		"[{{2000-01-31 2000-02-01} map[UnblendedCost:{12 EUR}] [] false} " +
			"{{2000-02-01 2000-02-10} map[UnblendedCost:{6 EUR}] [] true}]"},
	{`"GroupBy": [{"Type": "DIMENSION", "Key": "USAGE_TYPE"}, {"Type": "TAG", "Key": "team"}]`,
		"[{[BoxUsage:t3.nano team$x] map[UsageQuantity:{24 Hrs}]} " +
			"{[EBS:VolumeUsage.gp3 team$] map[UsageQuantity:{1 GB-Month}]}]"},
	{`"Granularity": "HOURLY", "TimePeriod": {"Start": "2000-02-01T11:00:00Z", "End": "2000-02-01T12:00:00Z"},
		"Filter": {"Not": {"Tags": {"Key": "team", "MatchOptions": ["ABSENT"]}}}`, "{1 Hrs}"},
	{`"Filter": {"Or": [{"Tags": {"Key": "team", "Values": ["x"]}},
		{"Dimensions": {"Key": "SERVICE", "Values": ["EC2 - Other"]}}]}`, "{25 N/A}"},
	{`"Filter": {"And": [{"Tags": {"Key": "team", "Values": ["x"]}},
		{"Dimensions": {"Key": "LINKED_ACCOUNT", "Values": ["2"]}}]}`, "{0 N/A}"},
	{`"Filter": {"CostCategories": {"Key": "a"}}`, "not supported"},
	{`"GroupBy": [{"Type": "DIMENSION", "Key": "TENANCY"}]`, "not supported by this cloud"},
	{`"TimePeriod": {"Start": "2000-01-31", "End": "2000-01-31"}`, "a later End"},
	{`"TimePeriod": {"Start": "2000-01-31", "End": "9999-01-01"}`, "a shorter one"},
	{`"Metrics": ["Joy"]`, "The metric Joy is invalid"},
}

func TestGetCostAndUsage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ask := served(t)
		for _, tt := range cases {
			if got := fmt.Sprint(ask(request + tt[0] + "}")); !strings.Contains(got, tt[1]) {
				t.Errorf("%s:\n%s\nwant %s", tt[0], got, tt[1])
			}
		}
	})
}

func FuzzRequest(f *testing.F) {
	for _, tt := range cases {
		f.Add([]byte(request + tt[0] + "}"))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		var in wire.GetCostAndUsageInput
		if protocol.DecodeJSON(b, &in) != nil || protocol.Validate(&in) != nil {
			return
		}
		if all, _, err := periodsOf(&in); err == nil && !all[len(all)-1].from.Before(all[len(all)-1].to) {
			t.Errorf("periods = %v", all)
		}
		if wanted, err := new(server).filter(in.Filter, new(int)); err == nil {
			wanted(usage.Use{})
		}
	})
}

// output is what a client reads of a response.
type output struct {
	ResultsByTime []struct {
		TimePeriod struct{ Start, End string }
		Total      map[string]struct{ Amount, Unit string }
		Groups     []struct {
			Keys    []string
			Metrics map[string]struct{ Amount, Unit string }
		}
		Estimated bool
	}
}
