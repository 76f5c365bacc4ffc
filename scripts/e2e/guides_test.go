package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"eucad/scripts/manual/doctest"
	"eucad/scripts/tier"
)

const (
	docs = "../../docs/"

	// guideTime bounds one page. The tutorials wait for alarms and rolling updates.
	guideTime = 3 * patience
)

// TestGuides follows the manual in the order of its index, on the one cloud that the quick start creates. Each page
// must run without a failed step, print its sample output, and delete what it has created.
func TestGuides(t *testing.T) {
	tier.Require(t, tier.Guides)
	needsRootAnd(t, "curl", "dig", "openssl")
	r := newReader(t)
	r.follow(t, quickStart, "")
	r.ok(r.checkout+"/build/eucad", "pack", "import", packFile(t, "base"), packFile(t, "python3.13"),
		packFile(t, "postgres17"))
	r.ok(r.checkout+"/scripts/resolver", "add", "eucad.internal", "127.0.0.153")
	prepared := doctest.Script(t, docs+"use/clients.md", "Run the examples") +
		`first=$(eucad instances --state running | grep -om 1 'i-[0-9a-f]\{17\}')` + "\n"
	for _, page := range guides(t) {
		t.Run(strings.ReplaceAll(page, "/", "_"), func(t *testing.T) {
			before := r.resources()
			r.follow(t, docs+page, prepared)
			if !t.Failed() {
				r.checkCleanUp(t, before)
			}
		})
	}
	r.ok("bash", "-ec", `cd "$0"; `+doctest.Script(t, quickStart, "Delete the cloud"), r.checkout)
}

// guides returns the pages with commands for the trial cloud. Those in docs/install need the package and more hosts.
func guides(t *testing.T) (pages []string) {
	link := regexp.MustCompile(`(?m)^- \[[^?\n]*\]\(((?:start|use|operate|research)/[^)#]+)\)`)
	for _, m := range link.FindAllStringSubmatch(doctest.Read(t, docs+"README.md").Prose, -1) {
		if docs+m[1] != quickStart && len(doctest.Read(t, docs+m[1]).Runnable(doctest.Trial)) > 0 {
			pages = append(pages, m[1])
		}
	}
	return pages
}

// A reader is root in a checkout, on a machine named node1.
type reader struct {
	*host
	checkout string
}

func newReader(t *testing.T) reader {
	repo, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	h, _ := newCheckout(t, repo)
	// The pages may write to /mnt and /srv, and to the AWS CLI's files. Nobody can answer ssh's question about a host key.
	h.ok("bash", "-ec", `cd "$0"; mkdir bin
		mount -t tmpfs mnt /mnt; mount -t tmpfs srv /srv
		echo nameserver 127.0.0.9 >resolv.conf; mount --bind resolv.conf /etc/resolv.conf
		for c in ssh scp; do
			printf '#!/bin/sh\nexec %s -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o LogLevel=ERROR "$@"\n' \
				"$(command -v $c)" >bin/$c
			chmod +x bin/$c
		done`, h.Dir)
	h.env = append(h.env, "PATH="+h.Dir+"/bin:"+doctest.StartAWS(t)+":"+os.Getenv("PATH"),
		"AWS_CONFIG_FILE="+h.Dir+"/aws/config", "AWS_SHARED_CREDENTIALS_FILE="+h.Dir+"/aws/credentials")
	return reader{h, filepath.Join(h.Dir, "checkout")}
}

// follow runs a page's commands in a new shell, after those in prepare.
func (r reader) follow(t *testing.T, page, prepare string) {
	t.Helper()
	recording := doctest.Recording{File: page, Blocks: doctest.Read(t, page).Runnable(doctest.Trial), Dir: t.TempDir(),
		Commands: strings.NewReplacer("ami-0123456789abcdef0", "ami-0123456789abcdef0", // not an instance ID
			"i-0123456789abcdef0", "$first", "/var/lib/eucad", r.dir),
		Output: strings.NewReplacer(r.dir, "/var/lib/eucad", r.checkout, "/root/eucad", r.Dir+"/aws", "/root/.aws"),
	}
	script := "set -e; hostname node1; unset AWS_MAX_ATTEMPTS; cd \"$0\"\n" + prepare + recording.Script()
	out, err := r.within(guideTime, "unshare", "--uts", "bash", "-c", script, r.checkout)
	if err != nil {
		err = fmt.Errorf("%w %s", err, out)
	}
	recording.Check(t, err)
	if err != nil && page == quickStart {
		t.FailNow()
	}
}

// resources lists the accounts, the first one's usage of each quota, and the files of the checkout. It leaves out what
// a user cannot delete at once: on AWS too, keys wait for days, and metrics, histories and spare guests expire.
func (r reader) resources() []string {
	return strings.Split(r.ok("bash", "-eo", "pipefail", "-c", `cd "$0"
		build/eucad account list | awk '{ print "account", $1 }'
		build/eucad account limit admin |
			awk '$1 !~ /^(kms-keys|kms-aliases|service-vcpus|custom-metric.*|.*history.*|.*-bytes)$/ { print $1, $3 }'
		find . -path ./build -prune -o -print`, r.checkout), "\n")
}

// checkCleanUp waits until the cloud has only what it had before a page.
func (r reader) checkCleanUp(t *testing.T, before []string) {
	t.Helper()
	for end := time.Now().Add(2 * time.Minute); ; time.Sleep(2 * time.Second) {
		added := slices.DeleteFunc(r.resources(), func(s string) bool { return slices.Contains(before, s) })
		if len(added) == 0 {
			return
		} else if time.Now().After(end) {
			t.Errorf("the page did not clean up; these are new or have changed: %q", added)
			return
		}
	}
}
