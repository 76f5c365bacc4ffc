package e2e

import (
	"strings"
	"testing"

	"eucad/scripts/tier"
)

// The simulator's image is reproducible, container tools read it, and its entry point serves a client.
func TestContainerImage(t *testing.T) {
	tier.Require(t, tier.Install)
	needsRootAnd(t, "skopeo", "umoci", "podman", "jq", "curl")
	dir := t.TempDir()
	inDir(t, dir, `export EUCAD_BINARY=$1
		../package --image $0/a; (umask 077; TZ=Asia/Tokyo ../package --image $0/b)
		cd $0; diff -r a b; mv a/eucad-sim_*.tar image.tar
		skopeo copy -q docker-archive:image.tar:eucad-sim:latest dir:docker
		skopeo copy -q oci-archive:image.tar oci:oci:latest
		umoci unpack --image oci:latest bundle`, needs(t).eucad)
	out := inDir(t, dir, `unshare --net --mount --pid --fork --kill-child --mount-proc bash testdata/container.sh $0`)
	t.Log(out)
	for _, want := range []string{"eucad-sim:latest", "owner 65532", "launched i-", "console 200", "kept vpc-"} {
		if !strings.Contains(out, want) {
			t.Errorf("the output lacks %q", want)
		}
	}
}
