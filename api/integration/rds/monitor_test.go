package rds

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"eucad/api/rds/engine"
	"eucad/api/rds/server/observe"
	"eucad/roles/sim"
	"eucad/scripts/tier"
)

// A guest is the real reporter of a supervisor, on a directory. It stands in for all servers.
type guest struct {
	*http.ServeMux
	log      string
	requests atomic.Int64
	answer   atomic.Pointer[string] // replaces all answers
}

func newGuest(t *testing.T) *guest {
	h := engine.Host{Dir: t.TempDir()}
	g := &guest{ServeMux: http.NewServeMux(), log: filepath.Join(h.Dir, engine.LogsDir, "error/postgresql.log")}
	observe.Register(g.ServeMux, h, func() engine.State {
		return engine.State{Connections: 7, UsedTransactionIDs: 900, Streaming: true, Lag: 2 * time.Second}
	})
	return g
}

func (g *guest) RoundTrip(r *http.Request) (*http.Response, error) {
	g.requests.Add(1)
	w := httptest.NewRecorder()
	if text := g.answer.Load(); text != nil {
		w.WriteString(*text)
	} else {
		g.ServeHTTP(w, httptest.NewRequest(r.Method, r.URL.Path, r.Body))
	}
	return w.Result(), nil
}

func (g *guest) connect(o *sim.Options) {
	o.Development.Databases = func(_, _ string) http.RoundTripper { return g }
}

// write appends entries as PostgreSQL does.
func (g *guest) write(s *site, entries ...string) {
	s.Must(os.MkdirAll(filepath.Dir(g.log), 0o700))
	f, err := os.OpenFile(g.log, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	s.Must(err)
	for _, text := range entries {
		fmt.Fprintln(f, time.Now().UTC().Format(time.DateTime), "UTC", text)
	}
	s.Must(f.Close())
}

func (s *site) wantEvents(group, stream string, want ...string) {
	s.t.Helper()
	var out struct{ Events []struct{ Message string } }
	r := s.Root.JSON("logs:GetLogEvents", fmt.Sprintf(`{"logGroupName": %q, "logStreamName": %q}`, group, stream)).OK()
	s.Must(json.Unmarshal([]byte(r.Body), &out))
	var got []string
	for _, e := range out.Events {
		_, text, _ := strings.Cut(e.Message, " UTC ")
		got = append(got, text)
	}
	if fmt.Sprintf("%q", got) != fmt.Sprintf("%q", want) {
		s.t.Errorf("%s has %q, want %q", group, got, want)
	}
}

const exportLogs = "EnableCloudwatchLogsExports.member.1=postgresql"

func TestMetricsAndLogs(t *testing.T) {
	g := newGuest(t)
	inOperatorSite(t, func(s *site) {
		const group, shop = "/aws/rds/instance/shop/postgresql", "DBInstanceIdentifier=shop "
		s.create("shop", exportLogs)
		g.write(s, "first", "second\n\tcontinued")
		time.Sleep(time.Minute)
		s.Must(s.Stop())
		s.Must(s.Start(s.t.Context()))
		g.write(s, "third")
		time.Sleep(2 * time.Minute)
		s.wantEvents(group, "shop", "first", "second\n\tcontinued", "third")
		s.Root.ExpectMetric("7", "Maximum", "AWS/RDS", "DatabaseConnections", "DBInstanceIdentifier", "shop")
		s.Root.ExpectMetric("900", "Maximum", "AWS/RDS", "MaximumUsedTransactionIDs", "DBInstanceIdentifier", "shop")
		s.Root.ExpectMetric("", "Maximum", "AWS/RDS", "ReplicaLag", "DBInstanceIdentifier", "shop")
		s.Other.ExpectMetric("", "Maximum", "AWS/RDS", "DatabaseConnections", "DBInstanceIdentifier", "shop")
		g.requests.Store(0)
		if time.Sleep(3 * time.Minute); g.requests.Load() != 3 {
			s.t.Errorf("an idle guest got %d requests in 3 minutes", g.requests.Load())
		}

		s.call("DescribeDBLogFiles "+shop).OK("<LogFileName>error/postgresql.log<", "<Size>102<")
		s.match("a filter", s.call("DescribeDBLogFiles FileSize=103 "+shop).OK().Body, "!postgresql.log")
		const download = "DownloadDBLogFilePortion LogFileName=error/postgresql.log " + shop
		s.match("the end", s.call(download+"NumberOfLines=1").OK().Body, "third", "!continued")
		first := s.call(download+"NumberOfLines=1 Marker=0").OK("first", "<AdditionalDataPending>true")
		s.match("the rest", s.call(download+"Marker="+first.Field("Marker")).OK().Body, "!first", "(?s)second.*third",
			"Pending>false")
		s.call(download + "Marker=x").Fails("InvalidParameterValue")
		s.call("DownloadDBLogFilePortion LogFileName=../data/key " + shop).Fails("DBLogFileNotFoundFault")
		s.Other.Query("rds:DescribeDBLogFiles", "DBInstanceIdentifier", "shop").Fails("DBInstanceNotFound")

		s.apply("CreateDBInstanceReadReplica SourceDBInstanceIdentifier=shop DBInstanceIdentifier=copy")
		time.Sleep(time.Minute)
		s.Root.ExpectMetric("2", "Maximum", "AWS/RDS", "ReplicaLag", "DBInstanceIdentifier", "copy")

		g.answer.Store(new(`{"CPU": 1e308, "FreeMemory": -5, "Files": [{"Name": "x", "End": 9}]}`))
		time.Sleep(time.Minute)
		g.answer.Store(new(`{"Connections": 9` + strings.Repeat(" ", 1<<20) + "}"))
		time.Sleep(time.Minute)
		s.Root.ExpectMetric("100", "Maximum", "AWS/RDS", "CPUUtilization", "DBInstanceIdentifier", "shop")
		s.Root.ExpectMetric("0", "Minimum", "AWS/RDS", "FreeableMemory", "DBInstanceIdentifier", "shop")
		s.Root.ExpectMetric("7", "Maximum", "AWS/RDS", "DatabaseConnections", "DBInstanceIdentifier", "shop")
		s.call("DescribeDBLogFiles " + shop).Fails("DBInstanceNotReady")
	}, g.connect)
}

func TestClusterMetricsAndLogs(t *testing.T) {
	tier.Require(t, tier.Recovery)
	g := newGuest(t)
	inOperatorSite(t, func(s *site) {
		const cluster = " Engine=aurora-postgresql DBClusterIdentifier=shop "
		s.apply("CreateDBCluster" + cluster + exportLogs + login)
		s.apply("CreateDBInstance DBInstanceClass=db.t3.medium DBInstanceIdentifier=one" + cluster)
		g.write(s, "first")
		time.Sleep(time.Minute)
		s.wantEvents("/aws/rds/cluster/shop/postgresql", "one", "first")
		s.apply("CreateDBInstance DBInstanceClass=db.t3.medium DBInstanceIdentifier=two" + cluster)
		time.Sleep(time.Minute)
		s.Root.ExpectMetric("2000", "Maximum", "AWS/RDS", "AuroraReplicaLag", "DBClusterIdentifier", "shop",
			"Role", "READER")
		s.Root.ExpectMetric("", "Maximum", "AWS/RDS", "AuroraReplicaLag", "DBClusterIdentifier", "shop", "Role", "WRITER")
		s.Root.Query("cloudwatch:ListMetrics", "MetricName", "VolumeBytesUsed").OK("DBClusterIdentifier")
		s.eucad("explain shop", `one \(primary\)`, `two \(standby, in sync\)`)
	}, g.connect)
}
