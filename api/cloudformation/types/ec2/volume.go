package ec2

import (
	"context"
	"maps"
	"strings"

	"eucad/api/cloudformation/resource"
	"eucad/api/service/tags"
)

func volume() *resource.Type {
	return standard("Volume", "volume", resource.Type{
		ID: "VolumeId",
		Setters: []operation{
			{Coded: fixedVolumeProperties, Do: refuseVolumeChange},
			{Coded: "Iops MultiAttachEnabled Size Throughput VolumeType", Do: modifyVolume},
			{Action: "ec2:ModifyVolumeAttribute", ID: "VolumeId", Properties: "AutoEnableIO",
				Members: names{"AutoEnableIO": "AutoEnableIO.Value"}, Defaults: values{"AutoEnableIO": true}},
		},
		Ready: resource.State("State", "available in-use", "creating"), AwaitDeletion: true, Snapshot: snapshotVolume,
		Attributes: names{"VolumeId": "ID"},
		Actual: func(ctx context.Context, s *resource.Step, item values) error {
			delete(item, "KmsKeyId") // it cannot change, and the template may have an alias
			if !s.New.Bool("Encrypted") {
				delete(item, "Encrypted") // snapshots and the account's default override it
			}
			if !s.New.Has("AutoEnableIO") {
				return nil
			}
			out, err := s.Read(ctx, "ec2:DescribeVolumeAttribute", values{"VolumeId": s.ID, "Attribute": "autoEnableIO"})
			item["AutoEnableIO"] = out.Bool("AutoEnableIO.Value")
			return err
		},
		Refused: "OutpostArn SourceVolumeId",
	})
}

const fixedVolumeProperties = "AvailabilityZone AvailabilityZoneId Encrypted KmsKeyId SnapshotId " +
	"VolumeInitializationRate"

// refuseVolumeChange fails, as on AWS, where a replacement would lose the volume's data.
func refuseVolumeChange(_ context.Context, s *resource.Step) error {
	for name := range strings.FieldsSeq(fixedVolumeProperties) {
		unencrypted := name == "Encrypted" && s.Old.Bool(name) == s.New.Bool(name)
		if s.Changed(name) && !s.Rollback && !unencrypted {
			return resource.Failf("The property %s of a volume cannot be updated.", name)
		}
	}
	return nil
}

func modifyVolume(ctx context.Context, s *resource.Step) error {
	in, err := resource.Remember(s, "changes", func() (values, error) {
		if err := awaitModification(ctx, s); err != nil {
			return nil, err
		}
		item, err := describe(ctx, s, "Volume", s.ID)
		return volumeChanges(s, item), err
	})
	if err != nil || len(in) == 0 {
		return err
	}
	in["VolumeId"] = s.ID
	if err := s.Do(ctx, "ec2:ModifyVolume", in); err != nil {
		return err
	}
	return awaitModification(ctx, s)
}

func volumeChanges(s *resource.Step, item values) values {
	want := values{"VolumeType": "gp2", "MultiAttachEnabled": false}
	keepsPerformance := item.String("VolumeType") == "gp2" && !s.Rollback
	if s.New.String("VolumeType") == "gp3" && !keepsPerformance {
		want["Iops"], want["Throughput"] = "3000", "125"
	}
	maps.Copy(want, pick(s.New, "Iops MultiAttachEnabled Size Throughput VolumeType"))
	size := item.Int("Size", 0)
	if s.Rollback && want.Int("Size", size) < size {
		s.Report("The volume keeps its size of %d GiB, because volumes cannot shrink", size)
		delete(want, "Size")
	}
	newType := want["VolumeType"] != item["VolumeType"] // which resets the performance
	maps.DeleteFunc(want, func(name string, value any) bool {
		return !(newType && name != "Size") && (!s.Changed(name) || resource.Equal(value, item[name]))
	})
	return want
}

func awaitModification(ctx context.Context, s *resource.Step) error {
	out, err := s.Read(ctx, "ec2:DescribeVolumesModifications", values{"VolumeIds": s.ID})
	if out.String("VolumesModifications.0.ModificationState") == "modifying" {
		return resource.Wait("it is being modified")
	}
	return resource.Ignore(err, "InvalidVolumeModification.NotFound")
}

// snapshotVolume gives the snapshot no aws:cloudformation tags, because it outlives the stack.
func snapshotVolume(ctx context.Context, s *resource.Step) error {
	own := s.Tags(&resource.Tagging{})
	maps.DeleteFunc(own, func(key, _ string) bool { return tags.IsSystem(key) })
	in := values{"VolumeId": s.ID,
		"Description": "Created by CloudFormation for " + s.LogicalID + " of the stack " + s.StackName}
	addTags(in, "TagSpecifications", "snapshot", own)
	out, err := s.Write(ctx, "ec2:CreateSnapshot", in)
	if err != nil {
		return err
	}
	id := out.String("SnapshotId")
	s.Report("Creating the snapshot %s", id)
	item, err := describe(ctx, s, "Snapshot", id)
	if resource.NotFound(err) { // which would otherwise count as a missing volume
		return resource.Failf("The snapshot %s was deleted before it was complete.", id)
	} else if err != nil {
		return err
	}
	return resource.State("State", "completed", "pending")(item)
}

func snapshotBlock() *resource.Type {
	enable := operation{Coded: "State", Do: func(ctx context.Context, s *resource.Step) error {
		err := s.Do(ctx, "ec2:EnableSnapshotBlockPublicAccess", pick(s.New, "State"))
		if err == nil {
			s.ID = s.Account
		}
		return err
	}}
	return &resource.Type{
		Create: enable, Overwrites: true, Setters: []operation{enable},
		Read: operation{Action: "ec2:GetSnapshotBlockPublicAccessState"}, Gone: has("State", "unblocked"),
		Delete: operation{Action: "ec2:DisableSnapshotBlockPublicAccess"}, Attributes: names{"AccountId": "ID"},
	}
}
