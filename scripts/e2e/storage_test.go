package e2e

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"
)

// TestStorage does what docs/storage.md says, word for word, with an instance
// on another host than the volumes are. Then it shares a volume with an instance of
// the first host, and its own loses power: it goes on there, with all that it had
// flushed, and the other one has not missed the volume.
func TestStorage(t *testing.T) {
	t.Parallel()
	l := newLab(t, "pair")
	h := l.front("first")
	image := h.ok("eucad", "image", "import", "--name", "tiny", l.tiny)
	key, group := h.access(l.dir)
	h.ok("eucad", "node", "cordon", "first")
	id := h.ec2("run-instances", "--image-id", image, "--instance-type", "t2.nano", "--key-name", "mine",
		"--security-group-ids", group, "--query", "Instances[0].InstanceId")
	h.await("running", id)
	g := h.guest(id, key)
	g.up()

	got, err := h.within(3*patience, "bash", "-ec", `
cd `+filepath.Dir(key)+` && cp `+key+` mine.pem
ec2() { aws --endpoint-url "$AWS_ENDPOINT_URL_EC2" ec2 "$@"; }
ssh() { command ssh -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o LogLevel=ERROR -o ConnectTimeout=5 "$@"; }
id=`+id+` ip=`+g.public+`
`+commands(t, "../../docs/storage.md", "## Not yet"))
	if err != nil {
		t.Fatalf("%v\n%s", err, got)
	}
	if !strings.Contains(got, "one\ntwo\n") {
		t.Errorf("the files of the snapshot and of the volume are not %q:\n%s", "one two", got)
	}

	g.up()
	if got := g.sh("ls /"); strings.Contains(got, "old") {
		t.Errorf("the root volume is not as it was at launch: %s", got)
	}

	g.sh("echo three >/root/flushed; sync")
	h.ok("eucad", "node", "uncordon", "first")
	h.ok("eucad", "node", "cordon", "second")
	other := h.ec2("run-instances", "--image-id", image, "--instance-type", "t2.nano", "--key-name", "mine",
		"--security-group-ids", group, "--query", "Instances[0].InstanceId")
	h.await("running", other)
	two := h.guest(other, key)
	two.up()
	shared := shareVolume(t, g, two)
	h.ok("eucad", "node", "uncordon", "second")
	g.install("pattern")
	vol := h.volume(id, "--size", "1")
	g.attach(vol, "/dev/sdj")
	flushed := g.write("write", vol).flushed()
	l.do("crash", "second")
	two.put(shared, 7, "written while the other host is lost")
	h.eventually("the instance goes on elsewhere", func() error {
		if on := nodeOf(h, id); on != "first" {
			return errors.New("it is on " + on)
		}
		return nil
	})
	h.await("running", id)
	g.up()
	if got := g.sh("cat /root/flushed"); got != "three" {
		t.Errorf("what was flushed is %q", got)
	}
	g.has(vol, flushed)
	if got := g.get(shared, 7); got != "written while the other host is lost" {
		t.Errorf("the volume that both have reads %q", got)
	}
	two.put(shared, 8, "and after it")
	if got := g.get(shared, 8); got != "and after it" {
		t.Errorf("after the loss the volume that both have reads %q", got)
	}
	two.detach(shared)
	g.put(shared, 9, "alone")
	l.do("boot", "second")
	h.eventually("the host is back", inService(h, "second"))
	h.terminate(id, other)
	l.clean("first", "second")
}
