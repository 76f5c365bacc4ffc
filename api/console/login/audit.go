package login

import (
	"cmp"
	"context"
	"crypto/rand"
	"log/slog"

	"eucad/api/console/page"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/audit"
	"eucad/store/module/console"
	"eucad/store/module/iam"
)

// These are CloudTrail's texts.
const (
	failedAuthentication = "Failed authentication"
	hiddenUser           = "HIDDEN_DUE_TO_SECURITY_REASONS"
)

// record adds a login to the audit trail; failure is "" for one that succeeded. It records only names from the
// store or the identity provider, because what was typed as a name may be a password.
func (s *Server) record(r *page.Request, who console.Session, failure string) {
	call := cloud.Call{Service: "signin", Action: "ConsoleLogin", RequestID: rand.Text(), Source: address(r).String(),
		AccountID: who.AccountID, AccessKey: who.AccessKeyID}
	ctx := context.WithoutCancel(r.Context()) // hanging up must not hide whose password was tried
	var u iam.Entity
	err := s.DB.Read(ctx, func(rx store.Rx) (err error) {
		u, _, err = iam.Entities.Find(ctx, rx, who.UserID)
		return err
	})
	if err != nil {
		slog.Warn("cannot find the user of a console login for the audit trail", "err", err)
	}
	if u.ID != "" {
		call.Principal = &cloud.Principal{Type: cloud.IAMUser, Account: u.AccountID, ID: u.ID, ARN: u.ARN(), Name: u.Name}
	}
	if who.RuleID != "" {
		call.Principal = cmp.Or(call.Principal, &cloud.Principal{Type: cloud.RootUser, Account: who.AccountID})
		call.Principal.Session = &cloud.Session{Name: who.Person.Name, SourceIdentity: who.Person.Name, Issued: s.DB.Now()}
		if u.Type == iam.Role {
			call.Principal.Type = cloud.AssumedRole
		}
	}
	e := audit.New(call, s.DB.Now())
	if u.ID == "" && (who.UserID != "" || who.Password != "") { // it was not the root user
		e.Who = audit.Identity{Type: "IAMUser", Account: who.AccountID, User: hiddenUser}
	}
	e.Type, e.Agent, e.Response = "AwsConsoleSignIn", cloud.Clip(r.UserAgent()), map[string]any{"ConsoleLogin": "Success"}
	e.Additional = map[string]string{"MFAUsed": yesNo(!who.MFA.IsZero()), "Operator": yesNo(who.Operator)}
	if who.AccountID != "" {
		e.Additional["LoginMethod"] = method(&who)
	}
	if p := who.Person; p.Subject != "" {
		if call.Principal == nil || u.ID != who.UserID { // the person has got no role
			e.Who = audit.Identity{Type: "WebIdentityUser", Account: who.AccountID}
		}
		e.Who.User, e.Who.Provider, e.Additional["Subject"], e.Additional["Rule"] = p.Name, p.Issuer, p.Subject, who.RuleID
	}
	if failure != "" {
		e.Error, e.Message, e.Response["ConsoleLogin"] = "AuthFailure", failure, "Failure"
	}
	s.Trail.Add(e)
}

func yesNo(b bool) string {
	if b {
		return "Yes"
	}
	return "No"
}
