package ebs

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"eucad/api/authz"
	"eucad/api/ebs/wire"
	"eucad/api/protocol"
	"eucad/api/query"
	"eucad/api/service/tags"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

func (o *server) permissions() authz.Declarations {
	all := authz.Declarations{}
	for name := range actions {
		all[name] = func(ctx context.Context, in any) (err error) {
			protocol.Strings(in, func(member, id string) {
				if err == nil && strings.HasSuffix(strings.ToLower(member), "snapshotid") {
					err = o.authorize(ctx, name, id, nil)
				}
			})
			return err
		}
	}
	all["StartSnapshot"] = authz.Declare(o.authorizeStart)
	return all
}

func (o *server) snapshotARN(id string) string {
	return "arn:aws:ec2:" + o.Site.Region + "::snapshot/" + id
}

// authorize checks an action on a snapshot, whether or not it exists.
func (o *server) authorize(ctx context.Context, action, id string, request authz.Keys) error {
	account, keys := query.FromContext(ctx).Account, slices.Clone(request)
	err := o.DB.Read(ctx, func(rx store.Rx) error {
		switch snapshot, err := ec2.Snapshots.Get(ctx, rx, account, id); {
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
	return authz.Check(ctx, authz.Permission{Action: "ebs:" + action, Resource: o.snapshotARN(id), Keys: keys})
}

// authorizeStart checks the new snapshot and its tags, and the parent, whose data the new one exposes.
func (o *server) authorizeStart(ctx context.Context, in *wire.StartSnapshotInput) error {
	tags := tags.From(in.Tags).Keys()
	keys := slices.Clone(tags)
	keys.AddIfSet("ebs:Description", query.Val(in.Description))
	keys.Add("ebs:VolumeSize", strconv.FormatInt(*in.VolumeSize, 10))
	if in.ParentSnapshotId != nil {
		keys.Add("ebs:ParentSnapshot", o.snapshotARN(*in.ParentSnapshotId))
		if err := o.authorize(ctx, "StartSnapshot", *in.ParentSnapshotId, keys); err != nil {
			return err
		}
	}
	needs := []authz.Permission{{Action: "ebs:StartSnapshot", Resource: o.snapshotARN("*"), Keys: keys}}
	if len(tags) > 0 {
		tags.Add("ec2:CreateAction", "StartSnapshot")
		tags.Add("ec2:Region", o.Site.Region)
		needs = append(needs, authz.Permission{Action: "ec2:CreateTags", Resource: o.snapshotARN("*"), Keys: tags})
	}
	return authz.Check(ctx, needs...)
}
