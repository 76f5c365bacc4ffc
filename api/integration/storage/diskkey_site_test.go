package storage

import (
	"context"
	"path"
	"testing"
	"testing/synctest"
	"time"

	"eucad/api/service/servicetest"
	"eucad/roles/config"
	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/kms"
	"eucad/store/storetest"
)

const zone = "test-1a"

// diskKeySite is a simulated cloud in virtual time, with one node and an unencrypted public image.
type diskKeySite struct {
	*servicetest.Site
	t               *testing.T
	image, snapshot string
}

func play(t *testing.T, test func(s *diskKeySite)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := &diskKeySite{Site: servicetest.New(t), t: t}
		node := sim.Node("n1", zone, cloud.Capacity{CPUs: 64, MemoryMiB: 1 << 17, DiskGiB: 100},
			config.Default().Overcommit)
		_, err := s.AddHosts(t.Context(), sim.HostOptions{Node: node})
		s.Must(err)
		m, snapshot, err := s.AddImage(t.Context(), s.Root.Account, "plain", 1)
		s.Must(err)
		s.image, s.snapshot = m.ID, snapshot.ID
		s.settle()
		test(s)
	})
}

// settle lets the cloud finish what it was asked for.
func (s *diskKeySite) settle() {
	time.Sleep(20 * time.Second)
	synctest.Wait()
}

// diskKeyAllow returns a policy that gives accounts every permission.
func diskKeyAllow(clients ...*servicetest.Client) string {
	var statements []string
	for _, c := range clients {
		statements = append(statements, `"Effect": "Allow", "Action": "kms:*", "Resource": "*", `+
			`"Principal": {"AWS": "arn:aws:iam::`+c.Account+`:root"}`)
	}
	return servicetest.Policy(statements...)
}

// addKey returns the ARN of a new key with the alias alias/NAME.
func (s *diskKeySite) addKey(owner *servicetest.Client, name string) (arn string) {
	s.Must(s.Write(s.t.Context(), func(ctx context.Context, tx store.Tx) error {
		k := kms.NewKey(tx.Rx, "test-1", owner.Account)
		k.Policy, arn = diskKeyAllow(owner), k.ARN
		if err := k.Create(ctx, tx); err != nil {
			return err
		}
		return k.SetAlias(ctx, tx, "alias/"+name)
	}))
	return arn
}

func (s *diskKeySite) changeKey(arn string, change func(*kms.Key)) {
	s.Must(s.Write(s.t.Context(), func(ctx context.Context, tx store.Tx) error {
		k, _, err := kms.FindKey(ctx, tx, path.Base(arn))
		if err != nil {
			return err
		}
		change(&k)
		if err := k.Save(ctx, tx); err != nil {
			return err
		}
		_, err = kms.Advance(ctx, tx, k.ID)
		return err
	}))
}

func (s *diskKeySite) setState(arn string, state kms.State) {
	s.changeKey(arn, func(k *kms.Key) { k.State = state })
}

func (s *diskKeySite) deleteKey(arn string) {
	s.changeKey(arn, func(k *kms.Key) { k.State, k.Deletion = kms.PendingDeletion, time.Now() })
}

// diskKeyWith returns the parameters that name a key, after others.
func diskKeyWith(key string, parameters ...string) []string {
	return append(parameters, "Encrypted", "true", "KmsKeyId", key)
}

func createVolume(c *servicetest.Client, parameters ...string) *servicetest.Response {
	return c.Query("ec2:CreateVolume", append(parameters, "AvailabilityZone", zone, "Size", "1")...)
}

func copySnapshot(c *servicetest.Client, id string, parameters ...string) *servicetest.Response {
	return c.Query("ec2:CopySnapshot", append(parameters, "SourceRegion", "test-1", "SourceSnapshotId", id)...)
}

func copyImage(c *servicetest.Client, id, name string, parameters ...string) *servicetest.Response {
	return c.Query("ec2:CopyImage", append(parameters, "SourceRegion", "test-1", "SourceImageId", id, "Name", name)...)
}

func launch(c *servicetest.Client, image string, parameters ...string) *servicetest.Response {
	return c.Query("ec2:RunInstances", append(parameters, "ImageId", image, "MinCount", "1", "MaxCount", "1")...)
}

// rootKey returns the parameters that encrypt a launch's root volume.
func rootKey(prefix, key string) []string {
	prefix += "BlockDeviceMapping.1."
	return []string{prefix + "DeviceName", "/dev/sda1", prefix + "Ebs.Encrypted", "true", prefix + "Ebs.KmsKeyId", key}
}

// id returns a field of a successful response, once the cloud has acted on the call.
func (s *diskKeySite) id(r *servicetest.Response, field string) string {
	s.t.Helper()
	r.OK()
	s.settle()
	return r.Field(field)
}

// wantKey fails the test unless a volume or snapshot reports this key.
func wantKey(c *servicetest.Client, id, arn string) {
	if want := "<kmsKeyId>" + arn + "<"; id[0] == 'v' {
		c.Query("ec2:DescribeVolumes", "VolumeId.1", id).OK(want)
	} else {
		c.Query("ec2:DescribeSnapshots", "SnapshotId.1", id).OK(want)
	}
}

// soon returns a time between the next settle and the one after it.
func soon() string { return time.Now().Add(30 * time.Second).UTC().Format(time.RFC3339) }

// problems returns what eucad check finds in the store.
func (s *diskKeySite) problems() []store.Problem {
	problems, err := storetest.Check(s.t, s.StoreFile())
	s.Must(err)
	return problems
}

func (s *diskKeySite) wantIntact() {
	s.t.Helper()
	if got := s.problems(); len(got) > 0 {
		s.t.Errorf("eucad check finds %v", got)
	}
}
