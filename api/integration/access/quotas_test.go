package access

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"eucad/api/quotas"
	"eucad/api/service"
	"eucad/api/sigv4"
	"eucad/scripts/tier"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/storetest"
)

// alice may have 64 CPUs, as many addresses as she likes, and of all else what EC2 gives.
func open(t *testing.T) (*store.DB, cloud.Account) {
	t.Helper()
	db, err := storetest.Open(t, filepath.Join(t.TempDir(), "db"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	var a cloud.Account
	err = db.Write(t.Context(), func(tx store.Tx) (err error) {
		if a, err = tx.AddAccount(t.Context(), "alice"); err != nil {
			return err
		}
		if err := a.Limits.Change("vcpus=64", "elastic-ips=unlimited"); err != nil {
			return err
		}
		return store.Accounts.Put(t.Context(), tx, a)
	})
	if err != nil {
		t.Fatal(err)
	}
	return db, a
}

func TestQuotas(t *testing.T) {
	t.Parallel()
	db, a := open(t)
	h := &service.Handler{
		Verify: func(*http.Request, []byte) (sigv4.Identity, error) {
			return sigv4.Identity{AccountID: a.ID}, nil
		},
	}
	h.Add(quotas.New(service.Deps{DB: db, Site: cloud.Site{Region: "test-1"}}))
	for _, tt := range []struct{ operation, body, want string }{
		{"GetServiceQuota", `{"ServiceCode":"ec2","QuotaCode":"L-1216C47A"}`, `"Value":64}`},
		{"ListServiceQuotas", `{"ServiceCode":"ec2","QuotaCode":"L-00000000"}`, `"Quotas":[]`},
		{"ListServiceQuotas", `{"ServiceCode":"ec2","QuotaAppliedAtLevel":"RESOURCE"}`, `"Quotas":[]`},
		{"ListServiceQuotas", `{"ServiceCode":"ec2","QuotaAppliedAtLevel":"HOST"}`, "IllegalArgumentException"},
		{"StartQuotaUtilizationReport", `{}`, `"ReportId":"current","Status":"COMPLETED"`},
		{"GetQuotaUtilizationReport", `{"ReportId":"current","MaxResults":1000}`, `"AppliedValue":64,"DefaultValue":5,`},
		{"GetQuotaUtilizationReport", `{"ReportId":"current","MaxResults":1}`, `"NextToken":"`},
		{"GetQuotaUtilizationReport", `{"ReportId":"current","MaxResults":1001}`, "IllegalArgumentException"},
		{"GetQuotaUtilizationReport", `{"ReportId":"other"}`, "NoSuchResourceException"},
		{"GetAWSDefaultServiceQuota", `{"ServiceCode":"ec2","QuotaCode":"L-1216C47A"}`, `"Value":5}`},
		{"GetServiceQuota", `{"ServiceCode":"ec2","QuotaCode":"L-0263D0A3"}`, `"Value":1000000000}`},
		{"GetServiceQuota", `{"ServiceCode":"ebs","QuotaCode":"L-7A658B76"}`, `"Value":50}`}, // TiB
		{"GetServiceQuota", `{"ServiceCode":"vpc","QuotaCode":"L-1216C47A"}`, "NoSuchResourceException"},
		{"GetServiceQuota", `{"ServiceCode":"s3","QuotaCode":"L-1"}`, "NoSuchResourceException"},
		{"GetServiceQuota", `{`, "SerializationException"},
		{"ListServiceQuotas", `{"ServiceCode":"vpc","MaxResults":101}`, "IllegalArgumentException"},
		{"ListServiceQuotas", `{"ServiceCode":"vpc","NextToken":"x"}`, "InvalidPaginationTokenException"},
		{"ListServices", `{}`, `"ServiceCode":"ebs"`},
		{"RequestServiceQuotaIncrease", `{}`, "UnknownOperationException"},
	} {
		code, got := ask(h, tt.operation, tt.body)
		if !strings.Contains(got, tt.want) || (code == http.StatusOK) != (tt.want[0] == '"') {
			t.Errorf("%s %s: %d %s, want %s", tt.operation, tt.body, code, got, tt.want)
		}
	}

	// Pages bring each quota once.
	seen := map[string]bool{}
	for token := ""; ; {
		body, _ := json.Marshal(map[string]any{"ServiceCode": "ebs", "MaxResults": 3, "NextToken": token})
		_, got := ask(h, "ListServiceQuotas", string(body))
		var page struct {
			Quotas    []struct{ QuotaCode string }
			NextToken string
		}
		if err := json.Unmarshal([]byte(got), &page); err != nil || len(page.Quotas) == 0 || len(page.Quotas) > 3 {
			t.Fatalf("page %s: %v", got, err)
		}
		for _, q := range page.Quotas {
			if seen[q.QuotaCode] {
				t.Errorf("%s comes twice", q.QuotaCode)
			}
			seen[q.QuotaCode] = true
		}
		if token = page.NextToken; token == "" {
			break
		}
	}
	want := 0
	for _, q := range cloud.Quotas() {
		if q.Service == "ebs" {
			want++
		}
	}
	if len(seen) != want {
		t.Errorf("%d quotas are on the pages, want %d", len(seen), want)
	}
}

func ask(h http.Handler, operation, body string) (int, string) {
	r := httptest.NewRequest("POST", "/", strings.NewReader(body))
	r.Header.Set("X-Amz-Target", "ServiceQuotasV20190624."+operation)
	r.Header.Set("Content-Type", "application/x-amz-json-1.1")
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w.Code, w.Body.String()
}

// AWS's own command asks, over HTTP and signed.
func TestQuotasAWSCLI(t *testing.T) {
	t.Parallel()
	aws, err := exec.LookPath("aws")
	if err != nil {
		tier.Missing(t, "no aws: install awscli to run this")
	}
	db, a := open(t)
	v := &sigv4.Verifier{Key: func(context.Context, string) (sigv4.Credential, error) {
		return sigv4.Credential{Secret: "right", AccountID: a.ID}, nil
	}}
	api := quotas.New(service.Deps{DB: db, Site: cloud.Site{Region: "test-1"}})
	srv := httptest.NewServer((&service.Handler{Verify: v.Verify}).Add(api))
	defer srv.Close()
	for _, tt := range []struct{ args, want string }{
		{"get-service-quota --service-code ec2 --quota-code L-1216C47A --query Quota.Value", "64"},
		{"list-service-quotas --service-code vpc --query Quotas[?QuotaCode=='L-0EA8095F'].Value", "60"},
		{"get-service-quota --service-code ec2 --quota-code L-0", "(NoSuchResourceException)"},
	} {
		args := append([]string{"--endpoint-url", srv.URL, "--region", "test-1", "--output", "text", "service-quotas"},
			strings.Fields(tt.args)...)
		cmd := exec.CommandContext(t.Context(), aws, args...)
		cmd.Env = append(os.Environ(), "AWS_ACCESS_KEY_ID=AKIAEXAMPLE", "AWS_SECRET_ACCESS_KEY=right",
			"AWS_CONFIG_FILE=/dev/null", "AWS_SHARED_CREDENTIALS_FILE=/dev/null")
		out, _ := cmd.CombinedOutput() // the error is in the output
		if !bytes.Contains(out, []byte(tt.want)) {
			t.Errorf("aws service-quotas %s says %s, want %s", tt.args, out, tt.want)
		}
	}
}
