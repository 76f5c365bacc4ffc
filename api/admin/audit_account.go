package admin

import (
	"context"
	"log/slog"
	"net/http"
	"strings"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// accountConcerned returns the ID of the account that an operator's request names, or that owns what it names. It
// returns "" if there is none. Routes need not say so themselves, because their patterns do.
func (s *Server) accountConcerned(r *http.Request) (account string) {
	name, id := "", r.PathValue("id")
	switch named := r.URL.Query()["account"]; {
	case strings.Contains(r.Pattern, "/accounts/{name}"):
		name = r.PathValue("name")
	case strings.Contains(r.Pattern, "/grants/{id}"), r.PathValue("kind") == store.AccountItem.Noun:
		name = id
	case len(named) == 1 && named[0] != "":
		name = named[0]
	case id == "":
		return ""
	}
	ctx := context.WithoutCancel(r.Context()) // hanging up must not hide the call from the account
	err := s.DB.Read(ctx, func(rx store.Rx) (err error) {
		if name == "" {
			account, err = findOwner(ctx, rx, id)
			return err
		}
		a, err := find(ctx, rx, name)
		account = a.ID
		return err
	})
	if err != nil && cloud.FaultCode(err) == "" {
		slog.Warn("cannot find the account of an operator's call for the audit trail", "err", err)
	}
	return account
}

// findOwner returns the account that has the resource with an ID, of the kinds on which operators act.
func findOwner(ctx context.Context, rx store.Rx, id string) (string, error) {
	switch cloud.ResourceType(id) {
	case "instance":
		i, _, err := ec2.Instances.Find(ctx, rx, id)
		return tenantOf(&i), err
	case "volume":
		return ownerIn(ctx, rx, ec2.Volumes, id)
	case "snapshot":
		return ownerIn(ctx, rx, ec2.Snapshots, id)
	case "image":
		return ownerIn(ctx, rx, ec2.Images, id)
	}
	return ownerIn(ctx, rx, store.AccessKeys, id)
}

func ownerIn[T any](ctx context.Context, rx store.Rx, table *store.Table[T], id string) (string, error) {
	row, ok, err := table.Find(ctx, rx, id)
	if !ok {
		return "", err
	}
	return table.Owner(&row), err
}
