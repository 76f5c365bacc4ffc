package ebs

import (
	"context"
	"net/http"
	"slices"
	"strconv"

	"eucad/api/authz"
	"eucad/api/query"
	"eucad/store"
	"eucad/store/cloud"
)

func (s *server) permissions() authz.Declarations {
	all := authz.Declarations{}
	for _, route := range routes {
		all[route.name] = authz.Declare(func(ctx context.Context, r *http.Request) error {
			o, _ := s.parse(r)
			err := s.authorize(ctx, route.name, o.snapshot, nil)
			if first := o.params.Get("firstSnapshotId"); err == nil && first != "" && route.name == "ListChangedBlocks" {
				return s.authorize(ctx, route.name, first, nil)
			}
			return err
		})
	}
	all["StartSnapshot"] = authz.InHandler("ebs:StartSnapshot") // see authorizeStart
	return all
}

func (s *server) snapshotARN(id string) string { return "arn:aws:ec2:" + s.region + "::snapshot/" + id }

// authorize checks an action on a snapshot, whether or not it exists.
func (s *server) authorize(ctx context.Context, action, id string, request authz.Keys) error {
	account, keys := query.FromContext(ctx).Account, slices.Clone(request)
	err := s.db.Read(ctx, func(rx store.Rx) error {
		switch snapshot, err := store.Snapshots.Get(ctx, rx, account, id); {
		case err == nil:
			keys.Add("aws:ResourceAccount", snapshot.Owner().ID)
		case cloud.FaultCode(err) == "":
			return err
		}
		tags, err := rx.Tags(ctx, account, "", id)
		for _, t := range tags {
			keys.Add("aws:ResourceTag/"+t.Key, t.Value)
		}
		return err
	})
	if err != nil {
		return err
	}
	return authz.Check(ctx, authz.Permission{Action: "ebs:" + action, Resource: s.snapshotARN(id), Keys: keys})
}

// authorizeStart checks the new snapshot and its tags, and the parent, whose data the new one exposes.
func (s *server) authorizeStart(ctx context.Context, in *startInput) error {
	if !authz.Restricted(ctx) {
		return nil
	}
	var tags authz.Keys
	for _, t := range in.Tags {
		tags.AddRequestTag(t.Key, t.Value)
	}
	keys := slices.Clone(tags)
	keys.AddIfSet("ebs:Description", in.Description)
	keys.Add("ebs:VolumeSize", strconv.FormatInt(in.VolumeSize, 10))
	if in.ParentSnapshotId != "" {
		keys.Add("ebs:ParentSnapshot", s.snapshotARN(in.ParentSnapshotId))
		if err := s.authorize(ctx, "StartSnapshot", in.ParentSnapshotId, keys); err != nil {
			return err
		}
	}
	needs := []authz.Permission{{Action: "ebs:StartSnapshot", Resource: s.snapshotARN("*"), Keys: keys}}
	if len(tags) > 0 {
		tags.Add("ec2:CreateAction", "StartSnapshot")
		tags.Add("ec2:Region", s.region)
		needs = append(needs, authz.Permission{Action: "ec2:CreateTags", Resource: s.snapshotARN("*"), Keys: tags})
	}
	return authz.Check(ctx, needs...)
}
