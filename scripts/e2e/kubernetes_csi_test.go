package e2e

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"eucad/scripts/tier"
)

// TestEBSCSIDriver runs the driver in a guest, with a role and no settings. The test makes the calls of Kubernetes'
// sidecars. Its field numbers are those of the CSI specification's csi.proto.
func TestEBSCSIDriver(t *testing.T) {
	tier.Require(t, tier.Workloads)
	d := startCSIDriver(t)
	if info := d.call("Node/NodeGetInfo"); !strings.HasPrefix(info, pbText(1, d.id)+pbInt(2, 26)) {
		t.Errorf("NodeGetInfo = %q, want %s with 26 volumes", info, d.id)
	}
	ext4 := pbText(2, pbText(1, "ext4")) + pbText(3, pbInt(1, 1))
	gib := func(n uint64) string { return pbText(2, pbInt(1, n<<30)) }
	id := regexp.MustCompile(`(vol|snap)-[0-9a-f]{17}`).FindString
	mount := func(name string, parameters ...string) (volume string) {
		volume = id(d.call("Controller/CreateVolume", append(parameters, pbText(1, name), pbText(3, ext4))...))
		attached := d.call("Controller/ControllerPublishVolume", pbText(1, volume), pbText(2, d.id), pbText(3, ext4))
		device := pbText(1, "devicePath") + pbText(2, regexp.MustCompile(`/dev/\w+`).FindString(attached))
		d.call("Node/NodeStageVolume", pbText(1, volume), pbText(2, device), pbText(3, "/mnt/"+volume), pbText(4, ext4))
		return volume
	}

	first := mount("first", gib(1), pbText(4, pbText(1, "encrypted")+pbText(2, "true")))
	d.sudo("echo one >/mnt/" + first + "/file; sync")
	d.call("Controller/ControllerExpandVolume", pbText(1, first), gib(2))
	d.eventually("the file system has grown", func() error {
		d.call("Node/NodeExpandVolume", pbText(1, first), pbText(2, "/mnt/"+first), pbText(5, ext4))
		if size := d.sudo("df --output=size -BG /mnt/" + first); !strings.HasSuffix(size, " 2G") {
			return errors.New(size)
		}
		return nil
	})
	snapshot := id(d.call("Controller/CreateSnapshot", pbText(1, first), pbText(2, "backup")))
	d.completed(snapshot)
	d.sudo("echo two >/mnt/" + first + "/file; sync")
	second := mount("second", gib(2), pbText(6, pbText(1, pbText(1, snapshot))))
	if got := d.sudo("cat /mnt/" + second + "/file /mnt/" + first + "/file"); got != "one\ntwo" {
		t.Errorf("the restored and the original volume have %q, want one and two", got)
	}

	for _, volume := range []string{first, second} {
		d.call("Node/NodeUnstageVolume", pbText(1, volume), pbText(2, "/mnt/"+volume))
		d.call("Controller/ControllerUnpublishVolume", pbText(1, volume), pbText(2, d.id))
		d.call("Controller/DeleteVolume", pbText(1, volume))
	}
	d.call("Controller/DeleteSnapshot", pbText(1, snapshot))
	d.says("", "describe-volumes", "--filters", "Name=tag-key,Values=CSIVolumeName")
	d.says("", "describe-snapshots", "--filters", "Name=snapshot-id,Values="+snapshot)
}

// pbText and pbInt encode the two kinds of protocol buffer fields that the test needs.
func pbText(number byte, value string) string {
	return string(binary.AppendUvarint([]byte{number<<3 | 2}, uint64(len(value)))) + value
}

func pbInt(number byte, value uint64) string {
	return string(binary.AppendUvarint([]byte{number << 3}, value))
}

// A csiDriver is the driver in the instance id, whose port is forwarded by SSH.
type csiDriver struct {
	*host
	id, ssh string
	client  http.Client
}

func startCSIDriver(t *testing.T) *csiDriver {
	tools := kubernetesTools(t)
	d := &csiDriver{host: newHost(t, "--region", "us-east-1", "--aws-names", "regional")}
	image := d.kubernetesImage(tools+"/conda/bin/kubeadm", tools+"/bin/aws-ebs-csi-driver")
	key, group := d.access(d.Dir)
	d.text("iam create-role --role-name csi --assume-role-policy-document", `{"Version": "2012-10-17", "Statement":
		[{"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"Service": "ec2.amazonaws.com"}}]}`)
	d.text("iam attach-role-policy --role-name csi --policy-arn",
		"arn:aws:iam::aws:policy/service-role/AmazonEBSCSIDriverPolicy")
	d.text("iam create-instance-profile --instance-profile-name csi")
	d.text("iam add-role-to-instance-profile --instance-profile-name csi --role-name csi")
	d.id = d.text(`ec2 run-instances --instance-type t3.small --key-name mine --iam-instance-profile Name=csi
		--query Instances[0].InstanceId --image-id`, image, "--security-group-ids", group)
	d.await("running", d.id)
	d.ssh = "ssh -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o LogLevel=ERROR -i " + key +
		" debian@" + d.guest(d.id, key).public
	d.tells("finished at", "instance", "console", "--dir", d.dir, d.id) // cloud-init

	socket := d.Dir + "/csi"
	d.background(d.ssh + " -L " + socket + ":127.0.0.1:10000 sudo aws-ebs-csi-driver --endpoint tcp://127.0.0.1:10000")
	transport := &http.Transport{Protocols: new(http.Protocols),
		DialContext: func(context.Context, string, string) (net.Conn, error) { return net.Dial("unix", socket) }}
	transport.Protocols.SetUnencryptedHTTP2(true)
	d.client = http.Client{Transport: transport, Timeout: patience}
	return d
}

func (d *csiDriver) sudo(script string) string {
	d.t.Helper()
	return d.ok("sh", "-c", `echo "$0" | `+d.ssh+" sudo sh -e", script)
}

// call repeats a gRPC call until it succeeds, as the sidecars do, and returns the encoded response.
func (d *csiDriver) call(method string, fields ...string) (response string) {
	d.t.Helper()
	message := strings.Join(fields, "")
	header := string(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(message))))
	d.eventually(method, func() error {
		r, err := d.client.Post("http://csi/csi.v1."+method, "application/grpc", strings.NewReader(header+message))
		if err != nil {
			return err
		}
		defer r.Body.Close()
		body, err := io.ReadAll(r.Body)
		if err != nil || r.Trailer.Get("Grpc-Status") != "0" {
			err = errors.Join(err, errors.New(r.Header.Get("Grpc-Message")+r.Trailer.Get("Grpc-Message")))
			d.t.Log(method, err)
			return err
		}
		response = string(body[len(header):])
		return nil
	})
	return response
}
