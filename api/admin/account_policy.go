package admin

import (
	"io"
	"net/http"
	"slices"

	"eucad/api/iam/policydoc"
	"eucad/api/policy"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/iam"
)

// maxAccountPolicy is in bytes: five service control policies, as many as AWS attaches to an account.
const maxAccountPolicy = 5 * 5120

// An AccountPolicy is the policy that limits all principals of an account.
type AccountPolicy struct {
	Account  string `json:"account"`
	Name     string `json:"name"`
	Document string `json:"policy,omitempty"` // "" if the account has none
}

func (s *Server) getAccountPolicy(r *http.Request) (out AccountPolicy, err error) {
	ctx := r.Context()
	err = s.DB.Read(ctx, func(rx store.Rx) error {
		a, err := find(ctx, rx, r.PathValue("name"))
		if err != nil {
			return err
		}
		p, _, err := iam.AccountPolicies.Find(ctx, rx, a.ID)
		out = AccountPolicy{a.ID, a.Name, p.Document}
		return err
	})
	return out, err
}

// setAccountPolicy answers PUT /accounts/{name}/policy, whose body is the document.
func (s *Server) setAccountPolicy(r *http.Request) (out AccountPolicy, err error) {
	ctx := audited(r, "PutAccountPolicy")
	body, err := io.ReadAll(io.LimitReader(r.Body, maxAccountPolicy+1))
	if err != nil {
		return out, err
	}
	if len(body) > maxAccountPolicy {
		drain(r.Body)
		return out, cloud.Faultf("LimitExceeded", "The policy is larger than %d bytes.", maxAccountPolicy)
	}
	document := string(body)
	if err := validateAccountPolicy(document); err != nil {
		return out, err
	}
	err = s.DB.Write(ctx, func(tx store.Tx) error {
		a, err := findActive(ctx, tx.Rx, r.PathValue("name"))
		if err != nil {
			return err
		}
		out = AccountPolicy{a.ID, a.Name, document}
		if err := iam.AccountPolicies.Put(ctx, tx, iam.AccountPolicy{AccountID: a.ID, Document: document}); err != nil {
			return err
		}
		return tx.Audit(ctx)
	})
	return out, err
}

func validateAccountPolicy(document string) error {
	p, err := policydoc.Account(document)
	if err != nil {
		return cloud.Faultf("MalformedPolicyDocument", "%v", err)
	}
	if !slices.ContainsFunc(p.Statements, func(s policy.Statement) bool { return s.Effect == "Allow" }) {
		return cloud.Faultf("MalformedPolicyDocument", "The policy has no Allow statement, so it would deny every call. "+
			`To deny only some, add {"Effect": "Allow", "Action": "*", "Resource": "*"}.`)
	}
	return nil
}

func (s *Server) removeAccountPolicy(r *http.Request) (out AccountPolicy, err error) {
	ctx := audited(r, "DeleteAccountPolicy")
	err = s.DB.Write(ctx, func(tx store.Tx) error {
		a, err := find(ctx, tx.Rx, r.PathValue("name"))
		if err != nil {
			return err
		}
		out = AccountPolicy{Account: a.ID, Name: a.Name}
		if err := iam.AccountPolicies.Delete(ctx, tx, iam.AccountPolicy{AccountID: a.ID}); err != nil {
			return err
		}
		return tx.Audit(ctx)
	})
	return out, err
}
