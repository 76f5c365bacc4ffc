package e2e

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"eucad/scripts/manual/doctest"
	"eucad/scripts/tier"
)

// TestTutorial builds and deletes the VPC of docs/use/private-networks.md, and has the instance that nobody
// reaches ask the world who it is, and S3 for an object.
func TestTutorial(t *testing.T) {
	tier.Require(t, tier.Guests)
	t.Parallel()
	l := newLab(t, `
host outside -   pub=203.0.113.1/25
host front   az1 pub=203.0.113.2/25 -- --role all --mesh off --public-range 203.0.113.64/26 --public-interface pub `+
		"--guests-reach 203.0.113.1/32\n")
	front := l.front("front")
	image := front.ok("eucad", "image", "import", "--name", "tiny", l.tiny)
	key, _ := front.access(l.dir)

	ctx, end := context.WithCancel(context.Background())
	server := l.host("outside").command(ctx, "python3", "-c", `
import http.server
class Mirror(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(self.client_address[0].encode())
http.server.HTTPServer(("", 8080), Mirror).serve_forever()`)
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { end(); server.Wait() })

	config := filepath.Join(l.dir, "ssh_config")
	if err := os.WriteFile(config, []byte("StrictHostKeyChecking no\nUserKnownHostsFile /dev/null\nLogLevel ERROR\n"+
		"ConnectTimeout 60\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	const page = "../../docs/use/private-networks.md"
	script := doctest.Script(t, page, "Create a VPC with public and private subnets") +
		"ssh-add mine.pem\nssh -J root@$bastion_ip root@$server_ip\n" + doctest.Script(t, page, "Clean up")
	got, err := front.within(3*patience, "bash", "-ec", doctest.AWSFunction+`
cd `+filepath.Dir(key)+` && mv `+key+` mine.pem
ssh() { # a newcomer types what is to be done there, and again while the guest starts
	for _ in $(seq 600); do
		said=$(command ssh -F `+config+` "$@" wget -qO- http://203.0.113.1:8080) && break
		sleep 1
	done
	# by the endpoint it reads an object, of which it has a link
	aws s3 mb s3://tutorial
	echo from the bucket | aws s3 cp - s3://tutorial/file
	link=$(AWS_ENDPOINT_URL=http://s3.$AWS_REGION.compute.internal aws s3 presign s3://tutorial/file)
	command ssh -F `+config+` "$@" wget -qO- "'$link'"
	echo "the world saw $said, and the gateway has $(aws ec2 describe-addresses --query 'Addresses[0].PublicIp')"
}
export AWS_DEFAULT_OUTPUT=text
ami=`+image+`
eval "$(ssh-agent)"; trap 'ssh-agent -k >/dev/null' EXIT
`+script)
	if err != nil {
		t.Fatalf("%v\n%s", err, got)
	}
	if !strings.Contains(got, "\nfrom the bucket\n") {
		t.Errorf("the instance does not read the object:\n%s", got)
	}
	_, saw, _ := strings.Cut(got, "the world saw ")
	saw, has, _ := strings.Cut(saw, ", and the gateway has ")
	if has, _, _ = strings.Cut(has, "\n"); saw == "" || saw != has {
		t.Errorf("the world saw %q, and the NAT gateway has %q:\n%s", saw, has, got)
	}
}
