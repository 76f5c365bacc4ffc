package integration

import (
	"context"
	"strings"
	"sync"
	"testing"

	"eucad/api/console/consoletest"
	"eucad/hyper"
	hypersim "eucad/hyper/sim"
	"eucad/roles/config"
	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

type seedRecorder struct {
	hyper.Driver
	seeds *sync.Map
}

func (d seedRecorder) Apply(ctx context.Context, m hyper.Machine) error {
	d.seeds.Store(m.ID, m.Seed)
	return d.Driver.Apply(ctx, m)
}

func TestImageDecidesUserAndSeed(t *testing.T) {
	t.Parallel()
	s, seeds := consoletest.New(t), new(sync.Map)
	_, err := s.AddHosts(t.Context(), sim.HostOptions{
		Node:  sim.Node("n1", "test-1a", cloud.Capacity{CPUs: 64, MemoryMiB: 1 << 20}, config.Default().Overcommit),
		Guard: func(d *hypersim.Driver) hyper.Driver { return seedRecorder{d, seeds} }})
	s.Must(err)
	image, _, err := s.AddImage(t.Context(), s.Root.Account, "debian-12", 1)
	s.Must(err)
	s.Root.Query("ec2:CreateKeyPair", "KeyName", "mine", "KeyType", "ed25519").OK()
	launch := func(image, user string, seeded bool) string {
		t.Helper()
		s.AwaitAnswer(">available<", "ec2:DescribeImages", "ImageId.1", image)
		id := s.Root.Query("ec2:RunInstances", "ImageId", image, "MinCount", "1", "MaxCount", "1", "KeyName", "mine",
			"InstanceType", "t3.micro", "UserData", "aGk=").OK().Field("instanceId")
		s.AwaitAnswer(">running<", "ec2:DescribeInstances", "InstanceId.1", id)
		s.Login(s.Root).Get("/instances/" + id).Has(" " + user + "@")
		stored, _ := seeds.Load(id)
		if seed := stored.(*hyper.Seed); (seed != nil) != seeded ||
			seeded && (string(seed.UserData) != "hi" || !strings.Contains(string(seed.MetaData), "ssh-ed25519 ")) {
			t.Errorf("seed = %s", seed)
		}
		return id
	}
	launch(image.ID, "debian", false)
	image.NoCloud, image.SSHUser = true, "ops"
	s.Must(s.Write(t.Context(), func(ctx context.Context, tx store.Tx) error { return ec2.Images.Put(ctx, tx, image) }))
	launch(s.Root.Query("ec2:CreateImage", "InstanceId", launch(image.ID, "ops", true), "Name", "al2023-mine",
		"NoReboot", "true").OK().Field("imageId"), "ec2-user", true)

	copied := s.Root.Query("ec2:CreateImage", "InstanceId", launch(image.ID, "ops", true), "Name", "mine",
		"NoReboot", "true").OK().Field("imageId")
	id := launch(copied, "ops", true)
	s.Root.Query("ec2:DeregisterImage", "ImageId", image.ID).OK()
	s.Login(s.Root).Get("/instances/"+id).Has(" LOGIN@", "Replace LOGIN")
}
