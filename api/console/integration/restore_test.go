package integration

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"eucad/api/admin"
	"eucad/api/console/consoletest"
	"eucad/api/service/servicetest"
	"eucad/roles/config"
	"eucad/roles/frontend/backups"
	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/backup"
)

func TestOnlyTheOperatorRestoresByDefault(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	b := s.Login(s.Root)
	b.Get("/backups").Has("only the operator restores")
	b.Get("/backups/20270101T000000Z").Is(http.StatusNotFound)
}

func TestTenantsRestoreTheirOwn(t *testing.T) {
	t.Parallel()
	var dir string
	target := t.TempDir()
	s := consoletest.New(t, func(o *sim.Options) {
		dir, o.Config.Database = o.Config.Dir, ""
		o.Config.FullBackup = config.FullBackup{To: target, Every: 1000 * time.Hour, Keep: "all", Tenants: true}
	})
	instance := s.Root.Query("ec2:RunInstances", "ImageId", s.Equip(), "InstanceType", "t2.nano", "MinCount", "1",
		"MaxCount", "1").OK().Field("instanceId")
	volume := s.Root.Query("ec2:CreateVolume", "AvailabilityZone", "test-1a", "Size", "3", "VolumeType", "gp3").OK().
		Field("volumeId")
	s.Root.Query("ec2:CreateTags", "ResourceId.1", volume, "Tag.1.Key", "Name", "Tag.1.Value", consoletest.Hostile).OK()
	s.AwaitAnswer("running", "ec2:DescribeInstances")
	s.AwaitAnswer("available", "ec2:DescribeVolumes")
	made, err := backups.BackUpFully(t.Context(), dir, backup.Options{To: target},
		admin.NewLocalClient(s.FrontEnd().Admin()), nil)
	s.Must(err)
	at, _ := backup.Made(made.Path)
	path := "/backups/" + at.UTC().Format("20060102T150405Z")

	b := s.Login(s.Root)
	restore := func(b *consoletest.Browser, id string) *consoletest.Page {
		return b.Post(path+"/restore?id="+id, nil)
	}
	await := func(id string) *consoletest.Page {
		for p := restore(b, id); ; p = b.Get("/backups") {
			if !strings.Contains(p.HTML(), "pending") {
				return p
			}
			time.Sleep(10 * time.Millisecond)
		}
	}
	b.Get("/backups").Click(at.UTC().Format("2006-01-02 15:04:05 UTC")).Has(instance, volume, consoletest.Hostile)
	other := s.Login(s.Other)
	other.Get(path).Has("no volumes or instances").Lacks(volume)
	restore(other, volume).Has("has no data of")
	restore(s.Login(s.Root.AddUser("nobody")), volume).Has("not authorized")
	s.Login(s.Root.AddUser("lister", servicetest.Policy(`"Effect": "Allow", "Action": "backup:List*", "Resource": "*"`))).
		Get(path).Disabled("Restore")

	await(instance).Has("failed", "exists")
	s.Root.Query("ec2:TerminateInstances", "InstanceId.1", instance).OK()
	s.AwaitAnswer("terminated", "ec2:DescribeInstances")
	await(instance).Has("completed " + instance)
	s.Root.Query("ec2:DescribeInstances").OK("<name>stopped</name>")

	await(volume).Has("completed vol-")
	s.Must(s.Write(t.Context(), func(ctx context.Context, tx store.Tx) error {
		a, _, err := store.Accounts.Find(ctx, tx, s.Root.Account)
		return errors.Join(err, a.Limits.Change("gp3-gib=8"), store.Accounts.Put(ctx, tx, a))
	}))
	await(volume).Has("gp3")
	if n := strings.Count(s.Root.Query("ec2:DescribeVolumes").OK().Body, "<size>3</size>"); n != 2 {
		t.Errorf("%d volumes of 3 GiB, want the original and one copy", n)
	}
	other.Get("/backups").Lacks(volume)
}
