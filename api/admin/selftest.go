package admin

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"time"
)

// The checks of a self-test.
const (
	CheckBoot         = "boot"
	CheckMetadata     = "metadata"
	CheckDNS          = "dns"
	CheckVolume       = "volume"
	CheckPackets      = "packets"
	CheckAddress      = "address"
	CheckServiceGuest = "service guest"
	CheckMigration    = "migration"
)

// SelfTestChecks are those of each node, in order.
var SelfTestChecks = []string{
	CheckBoot, CheckMetadata, CheckDNS, CheckVolume, CheckPackets, CheckAddress, CheckServiceGuest, CheckMigration,
}

// The outcomes of a check.
const (
	CheckPassed  = "passed"
	CheckWarning = "warning" // it was proved only in part
	CheckFailed  = "failed"
	CheckSkipped = "skipped"
)

// SelfTestOptions say what to test.
type SelfTestOptions struct {
	Nodes   []string      // none for all
	Kernel  string        // the root of an unpacked kernel package; "" for the host's kernel
	Timeout time.Duration // of a boot or a migration

	Cordoned bool // test the named nodes even if they are cordoned
}

// A CheckResult is the outcome of one check on one node.
type CheckResult struct {
	Check   string  `json:"check"`
	Status  string  `json:"status"`
	Seconds float64 `json:"seconds"`
	Detail  string  `json:"detail,omitempty"` // the cause, unless it passed
	Fix     string  `json:"fix,omitempty"`
}

// A NodeResult has the outcomes of all SelfTestChecks.
type NodeResult struct {
	Node     string        `json:"node"`
	Zone     string        `json:"zone"`
	Checks   []CheckResult `json:"checks"`
	Findings []Finding     `json:"findings,omitempty"` // the problems that eucad doctor finds there, if a check failed
}

// Has reports whether any check has that outcome.
func (n NodeResult) Has(status string) bool {
	return slices.ContainsFunc(n.Checks, func(c CheckResult) bool { return c.Status == status })
}

// A SelfTestReport is the result of a self-test.
type SelfTestReport struct {
	Passed  bool         `json:"passed"`
	Summary string       `json:"summary"`
	Nodes   []NodeResult `json:"nodes"`
	Pending string       `json:"pending_cleanup,omitempty"` // what the front end has yet to remove, and why
}

// SelfTestProgress is one line of the response to POST /selftest. The last one has Report or Error.
type SelfTestProgress struct {
	Step    string          `json:"step,omitempty"`
	Done    int             `json:"done,omitempty"` // nodes
	Total   int             `json:"total,omitempty"`
	Account string          `json:"account,omitempty"` // the temporary one, once it exists
	Report  *SelfTestReport `json:"report,omitempty"`
	Error   *Error          `json:"error,omitempty"`
}

// A SelfTester runs a self-test, which ends with ctx. It makes one call of show at a time.
type SelfTester func(ctx context.Context, o SelfTestOptions, show func(SelfTestProgress)) (*SelfTestReport, error)

// selfTest answers POST /selftest, with the parameters node, kernel, timeout and cordoned.
func (s *Server) selfTest(w http.ResponseWriter, r *http.Request) {
	ctx, q := audited(r, "SelfTest"), r.URL.Query()
	w.Header().Set("Content-Type", "application/x-ndjson")
	show := func(p SelfTestProgress) {
		json.NewEncoder(w).Encode(p)
		http.NewResponseController(w).Flush()
	}
	timeout, _ := time.ParseDuration(q.Get("timeout")) // the tester refuses 0
	o := SelfTestOptions{q["node"], q.Get("kernel"), timeout, q.Get("cordoned") == "true"}
	switch report, err := s.SelfTest(ctx, o, show); {
	case err == nil:
		show(SelfTestProgress{Report: report})
	case ctx.Err() == nil:
		failed(r, err)
		show(SelfTestProgress{Error: errorOf(err)})
	}
}

// ProblemsOf returns what eucad doctor finds wrong on a host.
func (s *Server) ProblemsOf(ctx context.Context, h Host) (found []Finding) {
	switch {
	case s.Hosts != nil && h.Name != s.Hosts.Terms().FrontEnd:
		found = s.doctor(ctx, h, s.Hosts.Terms().Version)
	case s.Doctor != nil:
		found = s.Doctor(ctx)
	}
	return slices.DeleteFunc(found, func(f Finding) bool { return f.OK || f.Skipped })
}
