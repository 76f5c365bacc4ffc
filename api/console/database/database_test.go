package database

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"eucad/api/authz"
	"eucad/api/console/page"
	"eucad/api/rds/wire"
)

// serve answers a request with a stand-in for RDS, because simulated databases have neither logs nor data. It also
// returns the parameters of the last call.
func serve(t *testing.T, method, path string, form url.Values) (body string, last url.Values) {
	shop, day := new("shop"), time.Date(2027, 1, 10, 0, 0, 0, 0, time.UTC)
	api := func(w http.ResponseWriter, r *http.Request) {
		answers := map[string]any{
			"DescribeDBInstances": &wire.DescribeDBInstancesOutput{DBInstances: []wire.DBInstance{
				{DBInstanceIdentifier: shop, DbiResourceId: new("db-1"), BackupRetentionPeriod: new(int64(1))}}},
			"DescribeDBInstanceAutomatedBackups": &wire.DescribeDBInstanceAutomatedBackupsOutput{
				DBInstanceAutomatedBackups: []wire.DBInstanceAutomatedBackup{{DBInstanceIdentifier: shop,
					DbiResourceId: new("db-1"), Engine: new("mysql"),
					RestoreWindow: &wire.RestoreWindow{EarliestTime: &day, LatestTime: new(day.AddDate(0, 0, 1))}}}},
			"DescribeDBLogFiles": &wire.DescribeDBLogFilesOutput{DescribeDBLogFiles: []wire.DescribeDBLogFilesDetails{
				{LogFileName: new("error/a&b.log"), Size: new(int64(2048)), LastWritten: new(int64(61_000))}}},
			"DownloadDBLogFilePortion": &wire.DownloadDBLogFilePortionOutput{
				LogFileData: new("<end of " + r.FormValue("LogFileName") + " of " + r.FormValue("DBInstanceIdentifier") + ">")},
		}
		last = r.Form
		w.(interface{ Receive(any) }).Receive(answers[r.FormValue("Action")])
	}
	m := &page.Mux{API: http.HandlerFunc(api), Now: time.Now, Revision: func() uint64 { return 0 },
		Authenticate: func(*http.Request) (*page.Session, error) { return &page.Session{Identity: &authz.Identity{}}, nil }}
	Register(m.Tenant())
	w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(t.Context(), method, path,
		strings.NewReader(form.Encode()))
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	m.ServeHTTP(w, r)
	return w.Body.String(), last
}

func TestLogs(t *testing.T) {
	t.Parallel()
	for path, texts := range map[string][]string{
		"/databases/logs?name=shop": {`href="/databases/log?file=error%2Fa%26b.log&amp;name=shop"`, "2 KiB",
			"1970-01-01 00:01:01 UTC"},
		"/databases/log?file=error%2Fa%26b.log&name=shop": {"&lt;end of error/a&amp;b.log of shop&gt;"},
	} {
		body, _ := serve(t, http.MethodGet, path, nil)
		for _, want := range texts {
			if !strings.Contains(body, want) {
				t.Errorf("%s lacks %q: %s", path, want, body)
			}
		}
	}
}

func TestRestoreSendsTheExactTime(t *testing.T) {
	t.Parallel()
	want := time.Date(2027, 1, 10, 14, 29, 59, 0, time.UTC)
	for _, text := range []string{"2027-01-10 14:29:59", "2027-01-10 14:29:59 UTC", "2027-01-10T14:29:59Z",
		"2027-01-10 16:29:59 +02:00", "2027-01-10T19:59:59+05:30", "2027-01-10 09:29:59-05", "2027-01-11 01:29:59 +1100"} {
		_, call := serve(t, http.MethodPost, "/databases/restore?name=shop", url.Values{timeInput: {text},
			nameInput: {"copy"}, "VpcId": {"vpc-1"}, subnetsInput: {"private"}, "SecurityGroupId": {"sg-1"}})
		if got, _ := time.Parse(time.RFC3339, call.Get("RestoreTime")); !got.Equal(want) {
			t.Errorf("%s: the call is %v, want the time %v", text, call, want)
		}
	}
}
