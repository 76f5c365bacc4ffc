package storage

import (
	"context"
	"fmt"
	"path"
	"testing"

	"eucad/api/service/servicetest"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/module/kms"
)

func TestChoiceOfKey(t *testing.T) {
	play(t, func(s *diskKeySite) {
		c := s.Root
		a, b := s.addKey(c, "a"), s.addKey(c, "b")
		prefix := "arn:aws:kms:test-1:" + c.Account + ":"
		standard := createVolume(c, "Encrypted", "true").OK(prefix + "key/").Field("kmsKeyId")
		c.JSON("kms:DescribeKey", `{"KeyId": "alias/aws/ebs"}`).OK(standard)
		c.REST("ebs", "POST", "/snapshots", `{"VolumeSize": 1, "Encrypted": true}`).OK(standard)
		for _, name := range []string{a, path.Base(a), "alias/a", prefix + "alias/a"} {
			createVolume(c, diskKeyWith(name)...).OK(a)
		}
		createVolume(c, diskKeyWith("alias/none")...).Fails("InvalidParameterValue")
		createVolume(c, "Encrypted", "true").OK(standard)

		c.Query("ec2:ModifyEbsDefaultKmsKeyId", "KmsKeyId", "alias/b").OK(b)
		c.Query("ec2:GetEbsDefaultKmsKeyId").OK(b)
		createVolume(c).OK("<encrypted>false")
		createVolume(c, "Encrypted", "true").OK(b)
		createVolume(c, diskKeyWith("alias/aws/ebs")...).OK(standard)
		c.REST("ebs", "POST", "/snapshots", `{"VolumeSize": 1, "Encrypted": true}`).OK(b)
		wantKey(c, launch(c, s.image, rootKey("", "")...).OK().Field("volumeId"), b)

		volume := s.id(createVolume(c, diskKeyWith(a)...), "volumeId")
		snapshot := s.id(c.Query("ec2:CreateSnapshot", "VolumeId", volume).OK(a), "snapshotId")
		createVolume(c, "SnapshotId", snapshot).OK(a)
		createVolume(c, diskKeyWith(b, "SnapshotId", snapshot)...).OK(b)
		wantKey(c, s.id(copySnapshot(c, snapshot), "snapshotId"), a)
		wantKey(c, s.id(copySnapshot(c, snapshot, diskKeyWith(standard)...), "snapshotId"), standard)

		c.Query("ec2:ResetEbsDefaultKmsKeyId").OK(standard)
		createVolume(c, "Encrypted", "true").OK(standard)
	})
}

func TestKeysOfImagesAndTemplates(t *testing.T) {
	play(t, func(s *diskKeySite) {
		c := s.Root
		a, b := s.addKey(c, "a"), s.addKey(c, "b")
		image := s.id(copyImage(c, s.image, "under a", diskKeyWith(a)...), "imageId")
		wantKey(c, launch(c, image).OK().Field("volumeId"), a)

		c.Query("ec2:CreateLaunchTemplate",
			append(rootKey("LaunchTemplateData.", "alias/b"), "LaunchTemplateName", "under-b")...).OK()
		launched := launch(c, image, "LaunchTemplate.LaunchTemplateName", "under-b")
		instance := s.id(launched, "instanceId")
		wantKey(c, launched.Field("volumeId"), b)
		c.Query("ec2:GetLaunchTemplateData", "InstanceId", instance).OK(b)

		s.id(c.Query("ec2:CreateReplaceRootVolumeTask", "InstanceId", instance), "")
		root := c.Query("ec2:DescribeInstances", "InstanceId.1", instance).Field("volumeId")
		if root == launched.Field("volumeId") {
			s.t.Fatal("the root volume was not replaced")
		}
		wantKey(c, root, b)

		create := []string{"InstanceId", instance, "Name", "created", "NoReboot", "true"}
		c.Query("ec2:CreateImage", append(rootKey("", a), create...)...).Fails("InvalidBlockDeviceMapping")
		const blank = "BlockDeviceMapping.1."
		image = s.id(c.Query("ec2:CreateImage", append(create, blank+"DeviceName", "/dev/sdf", blank+"Ebs.VolumeSize", "1",
			blank+"Ebs.Encrypted", "true", blank+"Ebs.KmsKeyId", "alias/a")...), "imageId")
		instance = launch(c, image).OK().Field("instanceId")
		c.Query("ec2:DescribeVolumes", "Filter.1.Name", "attachment.instance-id", "Filter.1.Value.1", instance).OK(a, b)
	})
}

func TestDisabledAndDeletedKey(t *testing.T) {
	play(t, func(s *diskKeySite) {
		c := s.Root
		key := s.addKey(c, "a")
		image := s.id(copyImage(c, s.image, "encrypted", diskKeyWith(key)...), "imageId")
		running, stopped := launch(c, image).Field("instanceId"), s.id(launch(c, image), "instanceId")
		c.Query("ec2:StopInstances", "InstanceId.1", stopped).OK()
		volume := s.id(createVolume(c, diskKeyWith(key)...), "volumeId")
		snapshot := s.id(c.Query("ec2:CreateSnapshot", "VolumeId", volume), "snapshotId")
		attach := []string{"VolumeId", volume, "InstanceId", running, "Device", "/dev/sdf"}
		refused := func(code string) {
			c.Query("ec2:AttachVolume", attach...).Fails("CustomerKeyHasBeenRevoked")
			c.Query("ec2:StartInstances", "InstanceId.1", stopped).Fails(code)
			launch(c, image).Fails(code)
			launch(c, image, rootKey("", "alias/aws/ebs")...).Fails(code)
			createVolume(c, "SnapshotId", snapshot).Fails(code)
			copySnapshot(c, snapshot).Fails(code)
			copySnapshot(c, snapshot, diskKeyWith("alias/aws/ebs")...).Fails(code)
			copyImage(c, image, "copy").Fails(code)
			c.Query("ec2:ExportImage", "ImageId", image, "DiskImageFormat", "RAW", "S3ExportLocation.S3Bucket", "b").Fails(code)
			s.settle()
			c.Query("ec2:DescribeInstances", "InstanceId.1", running).OK("<name>running")
			s.wantIntact()
		}

		spot := s.id(c.Query("ec2:RequestSpotInstances", "LaunchSpecification.ImageId", image,
			"LaunchSpecification.InstanceType", "t3.micro", "ValidFrom", soon()), "spotInstanceRequestId")
		s.setState(key, kms.Disabled)
		refused("InvalidKMSKey.InvalidState")
		createVolume(c, diskKeyWith(key)...).Fails("InvalidKMSKey.InvalidState")
		c.Query("ec2:ImportSnapshot", diskKeyWith(key, "DiskContainer.Url", "s3://b/k")...).
			Fails("InvalidKMSKey.InvalidState")
		c.Query("ec2:CreateReplaceRootVolumeTask", "InstanceId", running).Fails("InvalidKMSKey.InvalidState")
		taken := s.id(c.Query("ec2:CreateSnapshot", "VolumeId", volume), "snapshotId")
		c.Query("ec2:DescribeSpotInstanceRequests", "SpotInstanceRequestId.1", spot).OK("<state>open")

		s.setState(key, kms.Enabled)
		createVolume(c, "SnapshotId", taken).OK()
		s.id(c.Query("ec2:StartInstances", "InstanceId.1", stopped), "")
		s.id(c.Query("ec2:StopInstances", "InstanceId.1", stopped), "")
		c.Query("ec2:DescribeSpotInstanceRequests", "SpotInstanceRequestId.1", spot).OK("<state>active")

		s.deleteKey(key)
		refused("InvalidKMSKey.NotFound")
		c.Query("ec2:CreateSnapshot", "VolumeId", volume).Fails("InvalidKMSKey.NotFound")
		c.Query("ec2:DeleteSnapshot", "SnapshotId", snapshot).OK()
		s.id(c.Query("ec2:DeleteVolume", "VolumeId", volume), "")
		c.Query("ec2:DescribeVolumes", "VolumeId.1", volume).Fails("InvalidVolume.NotFound")
	})
}

func TestCheckFindsDamageUnderDisabledKey(t *testing.T) {
	play(t, func(s *diskKeySite) {
		key := s.addKey(s.Root, "a")
		id := s.id(createVolume(s.Root, diskKeyWith(key)...), "volumeId")
		s.setState(key, kms.Disabled)
		s.Must(s.Write(s.t.Context(), func(ctx context.Context, tx store.Tx) error {
			v, _, err := ec2.Volumes.Find(ctx, tx, id)
			s.Must(err)
			v.Key[len(v.Key)-1]++
			return ec2.Volumes.Put(ctx, tx, v)
		}))
		if got := s.problems(); len(got) != 1 {
			s.t.Errorf("problems = %v, want one about %s", got, id)
		}
	})
}

func TestPermissionsOfUsers(t *testing.T) {
	play(t, func(s *diskKeySite) {
		key, other := s.addKey(s.Root, "a"), s.addKey(s.Root, "b")
		users := 0
		user := func(actions string) *servicetest.Client {
			users++
			return s.Root.AddUser(fmt.Sprint("user", users), servicetest.Policy(
				`"Effect": "Allow", "Action": ["ec2:*", "ebs:*"], "Resource": "*"`,
				`"Effect": "Allow", "Action": [`+actions+`], "Resource": "*", "Condition": {"StringLike": `+
					`{"kms:ViaService": "ec2.test-1.amazonaws.com", "kms:EncryptionContext:aws:ebs:id": "*-*"}}`))
		}
		none, creator := user(`"kms:ListKeys"`), user(`"kms:GenerateDataKey*"`)
		all := user(`"kms:GenerateDataKey*", "kms:CreateGrant", "kms:ReEncrypt*"`)

		createVolume(none, "Encrypted", "true").OK()
		createVolume(none, diskKeyWith(key)...).Fails("AuthFailure", "kms:GenerateDataKeyWithoutPlaintext")
		volume := s.id(createVolume(creator, diskKeyWith(key)...), "volumeId")
		launch(creator, s.image, rootKey("", key)...).Fails("AuthFailure", "kms:CreateGrant")
		instance := s.id(launch(all, s.image, rootKey("", key)...), "instanceId")
		attach := []string{"VolumeId", volume, "InstanceId", instance, "Device", "/dev/sdf"}
		creator.Query("ec2:AttachVolume", attach...).Fails("CustomerKeyHasBeenRevoked", "kms:CreateGrant")
		s.id(all.Query("ec2:AttachVolume", attach...), "")
		s.id(none.Query("ec2:StopInstances", "InstanceId.1", instance), "")
		creator.Query("ec2:StartInstances", "InstanceId.1", instance).Fails("AuthFailure")
		all.Query("ec2:StartInstances", "InstanceId.1", instance).OK()

		snapshot := s.id(none.Query("ec2:CreateSnapshot", "VolumeId", volume), "snapshotId")
		copySnapshot(none, snapshot, diskKeyWith("alias/aws/ebs")...).Fails("AuthFailure", "kms:ReEncryptFrom")
		copySnapshot(all, snapshot, diskKeyWith(other)...).OK()

		// Launches that wait must not escape the check.
		creator.Query("ec2:RequestSpotInstances", append(rootKey("LaunchSpecification.", key), "LaunchSpecification.ImageId",
			s.image, "LaunchSpecification.InstanceType", "t3.micro", "SpotPrice", "0.001")...).Fails("AuthFailure")
		s.Root.Query("ec2:CreateLaunchTemplate", append(rootKey("LaunchTemplateData.", key), "LaunchTemplateName", "fleet",
			"LaunchTemplateData.ImageId", s.image, "LaunchTemplateData.InstanceType", "t3.micro")...).OK()
		const template = "LaunchTemplateConfigs.1.LaunchTemplateSpecification."
		creator.Query("ec2:CreateFleet", template+"LaunchTemplateName", "fleet", template+"Version", "1",
			"TargetCapacitySpecification.TotalTargetCapacity", "1",
			"TargetCapacitySpecification.DefaultTargetCapacityType", "on-demand").Fails("AuthFailure")
	})
}

func TestSharing(t *testing.T) {
	play(t, func(s *diskKeySite) {
		owner, other := s.Root, s.Other
		key, theirs := s.addKey(owner, "a"), s.addKey(other, "b")
		var managed kms.Key
		s.Must(s.Write(s.t.Context(), func(ctx context.Context, tx store.Tx) (err error) {
			managed, err = kms.ManagedKey(ctx, tx, "test-1", owner.Account, "ebs")
			return err
		}))
		share := func(id, kind, whom string) *servicetest.Response {
			if id[0] == 'a' {
				return owner.Query("ec2:ModifyImageAttribute", "ImageId", id, "LaunchPermission.Add.1."+kind, whom)
			}
			return owner.Query("ec2:ModifySnapshotAttribute", "SnapshotId", id, "CreateVolumePermission.Add.1."+kind, whom)
		}
		for n, name := range []string{"alias/aws/ebs", managed.ARN} {
			snapshot := s.id(copySnapshot(owner, s.snapshot, diskKeyWith(name)...), "snapshotId")
			share(snapshot, "UserId", other.Account).Fails("OperationNotPermitted")
			image := s.id(copyImage(owner, s.image, fmt.Sprint("default", n), diskKeyWith(name)...), "imageId")
			share(image, "UserId", other.Account).Fails("InvalidParameter")
		}
		snapshot := s.id(copySnapshot(owner, s.snapshot, diskKeyWith(key)...), "snapshotId")
		image := s.id(copyImage(owner, s.image, "shared", diskKeyWith(key)...), "imageId")
		share(snapshot, "Group", "all").Fails("OperationNotPermitted")
		share(image, "Group", "all").Fails("InvalidParameter", "encrypted")
		share(snapshot, "UserId", other.Account).OK()
		share(image, "UserId", other.Account).OK()

		alias := "arn:aws:kms:test-1:" + owner.Account + ":alias/a"
		createVolume(other, "SnapshotId", snapshot).Fails("AuthFailure")
		createVolume(other, diskKeyWith(key)...).Fails("AuthFailure")
		createVolume(other, diskKeyWith(alias)...).Fails("InvalidParameterValue")
		launch(other, image).Fails("AuthFailure")

		s.changeKey(key, func(k *kms.Key) { k.Policy = diskKeyAllow(owner, other) })
		standard := createVolume(other, "Encrypted", "true").OK().Field("kmsKeyId")
		createVolume(other, "SnapshotId", snapshot).OK(standard)
		createVolume(other, diskKeyWith(alias)...).OK(key)
		launch(other, image).OK()

		// A blank volume of a shared image does not get the key that the image's owner chose.
		const blank = "BlockDeviceMapping.1."
		withBlank := s.id(owner.Query("ec2:CreateImage", "InstanceId", s.id(launch(owner, image), "instanceId"),
			"Name", "with blank", "NoReboot", "true", blank+"DeviceName", "/dev/sdf", blank+"Ebs.VolumeSize", "1",
			blank+"Ebs.Encrypted", "true", blank+"Ebs.KmsKeyId", key), "imageId")
		share(withBlank, "UserId", other.Account).OK()
		other.Query("ec2:DescribeVolumes", "Filter.1.Name", "attachment.device", "Filter.1.Value.1", "/dev/sdf",
			"Filter.2.Name", "attachment.instance-id", "Filter.2.Value.1", launch(other, withBlank).OK().Field("instanceId")).
			OK(standard)

		copied := s.id(copySnapshot(other, snapshot, diskKeyWith(theirs)...), "snapshotId")

		// A launch without a caller still needs the other account's consent.
		spot := func() string {
			return s.id(other.Query("ec2:RequestSpotInstances", "LaunchSpecification.ImageId", image,
				"LaunchSpecification.InstanceType", "t3.micro", "ValidFrom", soon()), "spotInstanceRequestId")
		}
		allowed := spot()
		s.settle()
		other.Query("ec2:DescribeSpotInstanceRequests", "SpotInstanceRequestId.1", allowed).OK("<state>active")
		denied := spot()
		s.changeKey(key, func(k *kms.Key) { k.Policy = diskKeyAllow(owner) })
		s.settle()
		other.Query("ec2:DescribeSpotInstanceRequests", "SpotInstanceRequestId.1", denied).OK("AuthFailure")

		s.deleteKey(key)
		createVolume(other, "SnapshotId", copied).OK(theirs)
	})
}

// Earlier releases encrypted volumes without creating the default key in KMS.
func TestDefaultKeyOfOlderVolume(t *testing.T) {
	play(t, func(s *diskKeySite) {
		c := s.Root
		v := cloud.Volume{ID: cloud.NewID("vol"), AccountID: c.Account, Zone: "test-1a", Pool: cloud.PoolNetwork,
			Type: "gp2", SizeGiB: 1, State: cloud.VolumeCreating, Encrypted: true}
		s.Must(s.Write(s.t.Context(), func(ctx context.Context, tx store.Tx) error {
			return ec2.AddVolume(ctx, tx, &v)
		}))
		wantKey(c, v.ID, "arn:aws:kms:test-1:"+c.Account+":alias/aws/ebs")
		wantKey(c, v.ID, createVolume(c, "Encrypted", "true").OK(":key/").Field("kmsKeyId"))
	})
}
