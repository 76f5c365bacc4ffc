package deploy

import (
	"context"
	"encoding/json"
	"slices"

	"eucad/api/admin"
)

// FirewallProblems returns what this host's firewalls block of what its service needs.
func FirewallProblems(ctx context.Context) []admin.Finding { return local.firewallProblems(ctx) }

// firewallProblems asks the eucad on the host. An older one has no such check, and a
// missing warning must not fail an installation, so errors are ignored.
func (s shell) firewallProblems(ctx context.Context) (found []admin.Finding) {
	out, err := s.run(ctx, nil, "firewall")
	if err != nil || json.Unmarshal([]byte(out), &found) != nil {
		return nil
	}
	return slices.DeleteFunc(found, func(f admin.Finding) bool { return f.OK })
}

// warnOfFirewalls adds the host's firewall problems to the job as warnings.
func (j *job) warnOfFirewalls(ctx context.Context) {
	for _, f := range j.firewallProblems(ctx) {
		f.OK = true // it does not fail the job
		j.Findings = append(j.Findings, f)
	}
}
