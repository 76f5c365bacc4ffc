package e2e

import (
	"fmt"
	"strings"
	"testing"

	"eucad/scripts/tier"
)

// A stock Debian with a role uses AWS's clients without configuration.
func TestUnchangedClients(t *testing.T) {
	tier.Require(t, tier.Workloads)
	h := newHost(t, "--aws-names", "global")
	for _, args := range [][]string{
		{"s3", "mb", "s3://shared"},
		{"iam", "create-role", "--role-name", "job", "--assume-role-policy-document",
			`{"Statement": {"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"Service": "ec2.amazonaws.com"}}}`},
		{"iam", "put-role-policy", "--role-name", "job", "--policy-name", "work", "--policy-document",
			`{"Statement": {"Effect": "Allow", "Action": ["s3:*", "sqs:*", "iam:List*"], "Resource": "*"}}`},
		{"iam", "create-instance-profile", "--instance-profile-name", "job"},
		{"iam", "add-role-to-instance-profile", "--instance-profile-name", "job", "--role-name", "job"},
	} {
		if out, err := h.aws(args...); err != nil {
			t.Fatalf("aws %s: %v\n%s", args, err, out)
		}
	}
	g := launchUnchanged(h, workloadsDisk(t, h.Dir), "--iam-instance-profile", "Name=job")
	g.prints(" shared", "aws s3 ls")
	g.prints("job hello "+g.id, `python3 -c '
import boto3
boto3.client("s3").put_object(Bucket="shared", Key="note", Body=b"from the guest")
queue = boto3.resource("sqs", "eucad-1").create_queue(QueueName="jobs")
queue.send_message(MessageBody="hello")
print(boto3.client("iam").list_roles()["Roles"][0]["RoleName"], queue.receive_messages()[0].body,
      boto3.client("sts").get_caller_identity()["Arn"].split("/")[-1])'`)
	note := h.Dir + "/note"
	if out, err := h.aws("s3", "cp", "s3://shared/note", note); err != nil || h.ok("cat", note) != "from the guest" {
		t.Errorf("the guest's object differs: %v %s", err, out)
	}
	g.verifyIdentity()
	g.connectWithPushedKey(h)
}

// A stock Debian gets the guests' CAs, EBS's device names and network hot plug.
func TestUnchangedDevices(t *testing.T) {
	tier.Require(t, tier.Workloads)
	h := newHost(t, "--aws-names", "regional")
	h.ok(h.eucad, "ca", "replace", "--dir", h.dir, "guests")
	g := launchUnchanged(h, debianDisk(t, h.Dir), "--block-device-mappings", "DeviceName=/dev/sdf,Ebs={VolumeSize=1}")
	const curl = "curl -sS -o /dev/null -w %{http_code} https://missing.s3.eucad-1.amazonaws.com/note"
	g.prints("404", curl)
	h.ok(h.eucad, "ca", "finish", "--dir", h.dir, "guests") // the next call needs the new CA

	until := func(condition string) string {
		return "timeout 240 sh -c 'until " + condition + "; do sleep 1; done'\n"
	}
	g.prints("/dev/vda1\n1073741824", "readlink -f /dev/sda1; blockdev --getsize64 /dev/sdf")
	volume := h.ec2("create-volume", "--availability-zone", g.zone, "--size", "2", "--query", "VolumeId")
	attach := func(device string) {
		h.says("available", "describe-volumes", "--volume-ids", volume, "--query", "Volumes[0].State")
		h.ec2("attach-volume", "--volume-id", volume, "--instance-id", g.id, "--device", device)
	}
	attach("/dev/sdg")
	g.prints("", until("test -b /dev/sdg")+"echo , | sfdisk -q --lock /dev/sdg; udevadm settle\n"+
		"mkdir /tmp/files; echo kept >/tmp/files/note; mkfs.ext4 -q -d /tmp/files /dev/sdg1; udevadm settle\n"+
		"test /dev/sdg1 -ef /dev/disk/by-id/nvme-Amazon_Elastic_Block_Store_"+strings.ReplaceAll(volume, "-", "")+"-part1")
	h.ec2("detach-volume", "--volume-id", volume)
	attach("/dev/xvdh")
	g.prints("", until("test -b /dev/xvdh1")+"test ! -e /dev/sdg; echo /dev/xvdh1 /mnt ext4 defaults >>/etc/fstab")

	nic := strings.Fields(h.ec2("create-network-interface", "--subnet-id", g.subnet, "--groups", g.group,
		"--query", "NetworkInterface.[NetworkInterfaceId,PrivateIpAddress]"))
	attachment := h.ec2("attach-network-interface", "--network-interface-id", nic[0], "--instance-id", g.id,
		"--device-index", "1", "--query", "AttachmentId")
	g.prints("404", until("ip -o address | grep -F "+nic[1]+"/")+curl+" --interface "+
		"$(ip -br address show to "+nic[1]+" | cut -d' ' -f1)")
	h.ec2("detach-network-interface", "--attachment-id", attachment)
	g.prints("", until("test $(grep -c dhcp /etc/network/interfaces.d/50-cloud-init) = 1"))

	// The name must exist before the network does, although SMBIOS is older than the attachment.
	g.prints("", "touch /run/old; systemd-run -q --on-active=2 reboot")
	g.booted()
	g.prints("kept", "cat /mnt/note")
}

// An unchangedGuest is a Debian instance without user data.
type unchangedGuest struct {
	guest
	zone, subnet, group string
}

func launchUnchanged(h *host, disk string, flags ...string) unchangedGuest {
	if routes := h.ok("ip", "route", "show", "default"); routes != "" {
		h.t.Fatalf("the guest could reach Amazon by this route: %s", routes)
	}
	image := h.ok(h.eucad, "image", "import", "--dir", h.dir, "--name", "debian", disk)
	key, group := h.access(h.Dir)
	out := strings.Fields(h.ec2(append([]string{"run-instances", "--image-id", image, "--instance-type", "t2.small",
		"--key-name", "mine", "--security-group-ids", group, "--metadata-options", "HttpTokens=required",
		"--query", "Instances[0].[InstanceId,Placement.AvailabilityZone,SubnetId]"}, flags...)...))
	h.await("running", out[0])
	g := unchangedGuest{h.guest(out[0], key), out[1], out[2], group}
	g.booted()
	return g
}

func (g unchangedGuest) sudo(script string) (string, error) {
	return g.ssh(g.public, "sudo sh -e <<'END'\n"+script+"\nEND", "-l", "debian")
}

// prints runs a script, whose output must end in want.
func (g unchangedGuest) prints(want, script string) {
	g.from.t.Helper()
	if got, err := g.sudo(script); err != nil || !strings.HasSuffix(got, want) {
		log, _ := g.sudo("journalctl -b -t sh -t systemd-tmpfiles -t systemd-udevd -t '(udev-worker)' | tail -n 60")
		g.from.t.Errorf("%s: %v %q, want %q\n%s", script, err, got, want, log)
	}
}

// booted waits for cloud-init, in a boot that has no file /run/old.
func (g unchangedGuest) booted() {
	g.from.eventually("the guest has booted", func() error {
		if out, err := g.sudo("test ! -e /run/old; until test -e /run/cloud-init/result.json; do sleep 1; done"); err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		return nil
	})
	g.prints("", "systemctl is-active eucad-trust")
}
