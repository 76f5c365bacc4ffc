package admin

import (
	"cmp"
	"net/http"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/console"
	"eucad/store/module/iam"
)

// A LoginLink logs a browser in to the web console, once.
type LoginLink struct {
	URL string `json:"url"`
}

// createLoginLink answers POST /login-links with the parameters account and user. Without an account, the link
// is an operator's, in the account admin.
func (s *Server) createLoginLink(r *http.Request) (link LoginLink, err error) {
	ctx, account, user := audited(r, "CreateLoginLink"), r.FormValue("account"), r.FormValue("user")
	if account == "" && user != "" {
		return link, cloud.Faultf("MissingParameter", "Specify the account of the user %s.", user)
	}
	session := console.Session{Operator: account == ""}
	err = s.DB.Read(ctx, func(rx store.Rx) error {
		a, err := findActive(ctx, rx, cmp.Or(account, "admin"))
		if err != nil {
			return err
		}
		if a.Suspended {
			return cloud.Faultf("Blocked", "The account %s is suspended.", a.Name)
		}
		if session.AccountID = a.ID; user == "" {
			return nil
		}
		u, ok, err := iam.FindEntity(ctx, rx, a.ID, iam.User, user)
		if err == nil && !ok {
			return cloud.Faultf("NoSuchEntity", "The account %s has no user %s.", a.Name, user)
		}
		session.UserID = u.ID
		return err
	})
	if err != nil {
		return link, err
	}
	link.URL, err = s.LoginLink(session)
	return link, err
}
