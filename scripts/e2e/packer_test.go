package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"eucad/scripts/tier"
)

func TestPacker(t *testing.T) {
	tier.Require(t, tier.Guests, tier.Smoke)
	t.Parallel()
	h := newHost(t)
	image := h.ok(h.eucad, "image", "import", "--dir", h.dir, "--name", "tiny", h.tiny)
	key, group := h.access(h.Dir)
	if t.Run("Packer makes an image", h.packer(image, key, group, nil)) {
		t.Run("an image goes out and comes back", func(t *testing.T) { h.travel(t, key, group) })
	}
	h.clean()
}

// packer begins to make an image, named packed, with Packer's builder for EC2: it launches an
// instance of another image, logs in, changes something, and stops it. packer returns what
// waits for its end.
func (h *host) packer(source, key, group string, settings map[string]any) (wait func(t *testing.T)) {
	h.t.Helper()
	if _, err := exec.LookPath("packer"); err != nil {
		return func(t *testing.T) { tier.Missing(t, "packer is not installed") }
	}
	builder := map[string]any{
		"type": "amazon-ebs", "region": h.ec2("describe-regions", "--query", "Regions[0].RegionName"),
		"custom_endpoint_ec2": url, "skip_region_validation": true,
		"source_ami": source, "instance_type": "t2.nano", "security_group_id": group,
		"ssh_username": "root", "ssh_keypair_name": "mine", "ssh_private_key_file": key,
		"ami_name": "packed", "tags": map[string]string{"made": "by Packer"},
	}
	maps.Copy(builder, settings)
	template, err := json.Marshal(map[string]any{
		"builders": []any{builder},
		"provisioners": []any{map[string]any{ // the guest has no scp, which others need
			"type": "shell-local", "inline": []string{"ssh -i " + key + " -o StrictHostKeyChecking=no " +
				"-o UserKnownHostsFile=/dev/null root@{{build `Host`}} 'echo baked >/root/baked; sync'"},
		}},
	})
	file := filepath.Join(h.Dir, "packer.json")
	if err == nil {
		err = os.WriteFile(file, template, 0o600)
	}
	if err != nil {
		h.t.Fatal(err)
	}
	done := make(chan error, 1)
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), 3*patience) // it waits for several things
		defer cancel()
		c := h.command(ctx, "packer", "build", "-color=false", file)
		c.Env = append(h.environment(), "CHECKPOINT_DISABLE=1", "HOME="+h.Dir, "AWS_POLL_DELAY_SECONDS=1",
			"AWS_MAX_ATTEMPTS=300")
		out, err := c.CombinedOutput()
		if err != nil {
			err = fmt.Errorf("packer: %w\n%s", err, out)
		}
		done <- err
	}()
	return func(t *testing.T) {
		if err := <-done; err != nil {
			t.Fatal(err)
		}
	}
}

// travel has the image that Packer made go out to an object, and come back as one of instance
// store, from which a guest boots.
func (h *host) travel(t *testing.T, key, group string) {
	ami := h.ec2("describe-images", "--filters", "Name=name,Values=packed", "Name=tag:made,Values=by Packer",
		"--query", "Images[0].ImageId")
	if out, err := h.aws("s3", "mb", "s3://disks"); err != nil {
		t.Fatal(err, out)
	}
	task := h.ec2("export-image", "--image-id", ami, "--disk-image-format", "VMDK", "--s3-export-location",
		"S3Bucket=disks", "--query", "ExportImageTaskId")
	h.eventually("the image is exported", func() error {
		return is("completed", h.ec2("describe-export-image-tasks", "--export-image-task-ids", task, "--query",
			"ExportImageTasks[0].Status"))
	})
	stored := h.ec2("register-image", "--name", "stored", "--image-location", "disks/"+task+".vmdk", "--query", "ImageId")
	h.eventually("the image is there", func() error {
		return is("available", h.ec2("describe-images", "--image-ids", stored, "--query", "Images[0].State"))
	})
	id := h.ec2("run-instances", "--image-id", stored, "--instance-type", "t2.nano", "--key-name", "mine",
		"--security-group-ids", group, "--query", "Instances[0].InstanceId")
	h.await("running", id)
	g := h.guest(id, key)
	g.up()
	if got := g.sh("cat /root/baked; imds meta-data/block-device-mapping/ami"); got != "baked\nsda1" {
		t.Errorf("the guest says %q", got)
	}
	h.ec2Fails("UnsupportedOperation", "stop-instances", "--instance-ids", id)
	if got := h.ec2("describe-volumes", "--filters", "Name=attachment.instance-id,Values="+id, "--query",
		"Volumes[].VolumeId"); got != "" {
		t.Errorf("it shows volumes: %s", got)
	}
	h.terminate(id)
}

func is(want, got string) error {
	if got != want {
		return fmt.Errorf("%q, not %q", got, want)
	}
	return nil
}
