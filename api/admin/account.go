package admin

import (
	"context"
	"net/http"
	"slices"

	"eucad/store"
	"eucad/store/base/lazy"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// nameForm is what an account may be called.
var nameForm = lazy.Regexp(`^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$`)

// An Account is one with what is left of it, should it be going.
type Account struct {
	cloud.Account

	// What has yet to end of an account that is being deleted.
	Instances int `json:",omitempty"`
	Volumes   int `json:",omitempty"`
}

// accountOf adds what is left of an account.
func accountOf(ctx context.Context, rx store.Rx, a cloud.Account) (Account, error) {
	out := Account{Account: a}
	if a.State == cloud.AccountActive {
		return out, nil
	}
	left, err := ec2.AccountLeft(ctx, rx, a.ID)
	for _, l := range left {
		if l.Volume {
			out.Volumes++
		} else {
			out.Instances++
		}
	}
	return out, err
}

// AddAccount makes an account with its default VPC and an access key.
func AddAccount(
	ctx context.Context, tx store.Tx, name string, zones []string,
) (cloud.Account, cloud.AccessKey, cloud.Vpc, error) {
	a, err := tx.AddAccount(ctx, name)
	if err != nil {
		return a, cloud.AccessKey{}, cloud.Vpc{}, err
	}
	k, _, err := tx.NewAccessKey(ctx, a.ID)
	if err != nil {
		return a, k, cloud.Vpc{}, err
	}
	n := cloud.NewDefaultNetwork(a.ID, zones)
	return a, k, n.Vpc, ec2.AddNetwork(ctx, tx, &n)
}

func (s *Server) listAccounts(r *http.Request) ([]Account, error) {
	ctx := r.Context()
	var out []Account
	err := s.DB.Read(ctx, func(rx store.Rx) error {
		all, err := rx.Tenants(ctx)
		if err != nil {
			return err
		}
		out, err = accountsOf(ctx, rx, all)
		return err
	})
	return out, err
}

func accountsOf(ctx context.Context, rx store.Rx, all []cloud.Account) (out []Account, _ error) {
	for _, a := range all {
		v, err := accountOf(ctx, rx, a)
		if err != nil {
			return nil, err
		}
		out = append(out, v)
	}
	return out, nil
}

// getAccount answers GET /accounts/{name}, by which the deletion of an account
// is followed.
func (s *Server) getAccount(r *http.Request) (out Account, err error) {
	ctx := r.Context()
	err = s.DB.Read(ctx, func(rx store.Rx) error {
		a, err := find(ctx, rx, r.PathValue("name"))
		if err == nil {
			out, err = accountOf(ctx, rx, a)
		}
		return err
	})
	return out, err
}

func checkAccountName(name string) error {
	if nameForm.MatchString(name) {
		return nil
	}
	return cloud.Faultf("InvalidParameterValue",
		"Invalid account name %q: use up to 63 lower-case letters, digits and dashes.", cloud.Clip(name))
}

func (s *Server) createAccount(r *http.Request) (Credentials, error) {
	name := r.PathValue("name")
	if err := checkAccountName(name); err != nil {
		return Credentials{}, err
	}
	ctx := audited(r, "CreateAccount")
	err := s.DB.Write(ctx, func(tx store.Tx) error {
		if _, _, _, err := AddAccount(ctx, tx, name, s.Zones()); err != nil {
			return err
		}
		return tx.Audit(ctx)
	})
	if err != nil {
		return Credentials{}, err
	}
	return s.credentials(r)
}

// findActive returns the account of that name or id, which must not be going.
func findActive(ctx context.Context, rx store.Rx, name string) (cloud.Account, error) {
	a, err := find(ctx, rx, name)
	if err == nil && a.State != cloud.AccountActive {
		err = cloud.Faultf("InvalidParameterValue",
			"The account %s is being deleted; eucad account list shows the progress.", a.Name)
	}
	return a, err
}

// find returns the account of that name or id.
func find(ctx context.Context, rx store.Rx, name string) (cloud.Account, error) {
	a, ok, err := rx.AccountByName(ctx, name)
	if err == nil && !ok {
		a, ok, err = rx.AccountAsTyped(ctx, name)
	}
	if err == nil && !ok {
		err = cloud.Faultf(cloud.NoSuchEntity, "There is no account %q; see eucad account list.", name)
	}
	if err == nil && a.Tenant != "" {
		err = cloud.Faultf("InvalidParameterValue", "%s only owns the service guests of the account %s, and follows it. "+
			"Name that account instead.", a.Name, a.Tenant)
	}
	return a, err
}

func (s *Server) credentials(r *http.Request) (c Credentials, err error) {
	ctx := audited(r, "GetCredentials")
	err = s.DB.Read(ctx, func(rx store.Rx) error {
		a, err := findActive(ctx, rx, r.PathValue("name"))
		if err == nil {
			c, err = s.credentialsOf(ctx, rx, a)
		}
		return err
	})
	return c, err
}

// credentialsOf has the newest active key of the account's root user.
func (s *Server) credentialsOf(ctx context.Context, rx store.Rx, a cloud.Account) (Credentials, error) {
	c := Credentials{Account: a.ID, Name: a.Name, Region: s.Site.Region, Endpoint: s.Site.Endpoint,
		CABundle: s.caBundle(ctx)}
	keys, err := rx.AccessKeysOf(ctx, a.ID, "")
	if err != nil {
		return c, err
	}
	keys = slices.DeleteFunc(keys, func(k cloud.AccessKey) bool { return k.Inactive })
	if len(keys) == 0 {
		return c, cloud.Faultf(cloud.NoSuchEntity,
			"The account %s has no active access key of its root user; "+
				"create one: eucad account key create %s", a.Name, a.Name)
	}
	newest := slices.MaxFunc(keys, func(a, b cloud.AccessKey) int { return a.Created.Compare(b.Created) })
	c.AccessKeyID = newest.ID
	if _, c.SecretAccessKey, _, err = rx.AccessKey(ctx, newest.ID); err != nil {
		return c, err
	}
	if v, err := ec2.DefaultVpc(ctx, rx, a.ID); err == nil {
		c.VpcID = v.ID
	}
	return c, nil
}

// deleteAccount begins the deletion of an account, with all that it owns, and
// returns at once: the rest is the business of roles/frontend/control. It is idempotent
// until the account is gone.
func (s *Server) deleteAccount(r *http.Request) (out Account, err error) {
	ctx := audited(r, "DeleteAccount")
	if _, err := s.findDeletable(ctx, r.PathValue("name")); err != nil {
		return out, err
	}
	err = s.DB.Write(ctx, func(tx store.Tx) error {
		a, err := find(ctx, tx.Rx, r.PathValue("name"))
		if err != nil {
			return err
		}
		if a.State == cloud.AccountActive {
			if err := tx.CloseAccount(ctx, &a); err != nil {
				return err
			}
			if err := tx.Audit(ctx); err != nil {
				return err
			}
		}
		out, err = accountOf(ctx, tx.Rx, a)
		return err
	})
	return out, err
}

// findDeletable returns an account, or why it cannot be deleted.
func (s *Server) findDeletable(ctx context.Context, name string) (found cloud.Account, err error) {
	err = s.DB.Read(ctx, func(rx store.Rx) (err error) {
		found, err = find(ctx, rx, name)
		return err
	})
	if err == nil && found.State == cloud.AccountActive && s.CheckDeletion != nil {
		err = s.CheckDeletion(ctx, found.ID)
	}
	return found, err
}
