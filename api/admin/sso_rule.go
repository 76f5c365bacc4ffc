package admin

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"net/http"
	"strings"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/console"
	"eucad/store/module/iam"
)

// An SSORule admits the people whose claim has a value: to a role, or as operators.
type SSORule struct {
	ID       string `json:"id"`
	Claim    string `json:"claim"`
	Value    string `json:"value"`
	Account  string `json:"account"`
	Name     string `json:"name"` // of the account
	Role     string `json:"role,omitempty"`
	Operator bool   `json:"operator"`
	Problem  string `json:"problem,omitempty"` // why it admits nobody
}

func describeSSORule(ctx context.Context, rx store.Rx, r console.Rule) (SSORule, error) {
	a, _, err1 := store.Accounts.Find(ctx, rx, r.AccountID)
	_, hasRole, err2 := iam.Entities.Find(ctx, rx, r.RoleID)
	out := SSORule{ID: r.ID, Claim: r.Claim, Value: r.Value, Account: r.AccountID, Name: a.Name, Role: r.RoleName,
		Operator: r.Operator}
	switch {
	case a.CheckActive() != nil:
		out.Problem = "the account is suspended or being deleted"
	case !r.Operator && !hasRole:
		out.Problem = "the role was deleted; replace this rule"
	}
	return out, cmp.Or(err1, err2)
}

func listSSORules(ctx context.Context, rx store.Rx) ([]SSORule, error) {
	rules, err := console.CurrentRules(ctx, rx)
	out := make([]SSORule, len(rules))
	for i := 0; err == nil && i < len(rules); i++ {
		out[i], err = describeSSORule(ctx, rx, rules[i])
	}
	return out, err
}

// addSSORule answers POST /sso/rules with the parameters claim and value, and either account and role, or operator.
// If the same rule exists, it returns that, so that removing one rule always ends what it granted.
func (s *Server) addSSORule(r *http.Request) (out SSORule, err error) {
	ctx := audited(r, "CreateSSORule")
	err = s.DB.Write(ctx, func(tx store.Tx) error {
		_, err1 := findSSOProvider(ctx, tx.Rx)
		rule, err2 := requestedSSORule(r, tx.Rx)
		rules, err3 := console.CurrentRules(ctx, tx)
		if err := cmp.Or(err1, err2, err3); err != nil {
			return err
		}
		id := "rule-" + strings.ToLower(rand.Text()[:12])
		for _, existing := range rules {
			if rule.ID = existing.ID; rule == existing {
				id = existing.ID
			}
		}
		rule.ID = id
		out, err = describeSSORule(ctx, tx.Rx, rule)
		return errors.Join(err, console.Rules.Put(ctx, tx, rule), tx.Audit(ctx))
	})
	return out, err
}

// requestedSSORule returns the rule that a request describes, without an ID.
func requestedSSORule(r *http.Request, rx store.Rx) (console.Rule, error) {
	q := r.URL.Query()
	account, role := q.Get("account"), q.Get("role")
	rule := console.Rule{Claim: q.Get("claim"), Value: q.Get("value"), Operator: q.Get("operator") == "true"}
	switch {
	case rule.Claim == "" || rule.Value == "":
		return rule, cloud.Faultf("MissingParameter", "Specify whom to admit as CLAIM=VALUE, such as groups=physics.")
	case strings.Contains(rule.Value, "*"):
		return rule, cloud.Faultf("InvalidParameterValue", "Rules have no wildcards. To admit many people, match a group.")
	case rule.Operator && account+role != "", !rule.Operator && (account == "" || role == ""):
		return rule, cloud.Faultf("InvalidParameterCombination", "Specify either --account and --role, or --operator.")
	}
	a, err := findActive(r.Context(), rx, cmp.Or(account, "admin"))
	if rule.AccountID = a.ID; err != nil || rule.Operator {
		return rule, err
	}
	e, ok, err := iam.FindEntity(r.Context(), rx, a.ID, iam.Role, role)
	switch {
	case err != nil:
		return rule, err
	case !ok:
		return rule, cloud.Faultf("NoSuchEntity",
			"The account %s has no role %s. Create it in the console, or with aws iam create-role.", a.Name, role)
	case e.LinkedService != "":
		return rule, cloud.Faultf("InvalidParameterValue", "Only %s can use the role %s. Choose another.",
			e.LinkedService, e.Name)
	}
	rule.RoleID, rule.RoleName = e.ID, e.Name
	return rule, nil
}

func (s *Server) removeSSORule(r *http.Request) (out SSORule, err error) {
	ctx := audited(r, "DeleteSSORule")
	err = s.DB.Write(ctx, func(tx store.Tx) error {
		rule, ok, err := console.Rules.Find(ctx, tx, r.PathValue("id"))
		if err != nil {
			return err
		}
		if !ok || rule.Removed {
			return cloud.Faultf("NoSuchEntity", "There is no rule %s. eucad sso show lists the IDs.", r.PathValue("id"))
		}
		rule.Removed = true
		out, err = describeSSORule(ctx, tx.Rx, rule)
		return errors.Join(err, console.Rules.Put(ctx, tx, rule), tx.Audit(ctx))
	})
	return out, err
}
