package command

import (
	"bytes"
	"crypto/sha256"
	"crypto/sha512"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"eucad/api/admin"
	"eucad/api/sigv4/sigv4test"
)

// An imageUser is an account that looks for stock images.
type imageUser struct {
	*simCloud
	admin.Credentials
}

func newImageUser(c *simCloud) imageUser {
	u := imageUser{simCloud: c}
	if err := admin.NewClient(c.dir).Call(c.t.Context(), "POST", "/accounts/tenant", &u.Credentials); err != nil {
		c.t.Fatal(err)
	}
	return u
}

// expect calls EC2, and checks that the answer has each wanted text and none of those that begin with "!".
func (u imageUser) expect(form string, want ...string) string {
	u.t.Helper()
	_, got := u.as(u.AccessKeyID, u.SecretAccessKey, "Action="+form)
	for _, w := range want {
		if text, absent := strings.CutPrefix(w, "!"); strings.Contains(got, text) == absent {
			u.t.Errorf("%s\n got: %s\nwant: %s", form, got, w)
		}
	}
	return got
}

// expectParameter checks a part of the answer to GetParameter.
func (u imageUser) expectParameter(name, want string) {
	u.t.Helper()
	body := fmt.Appendf(nil, `{"Name":%q}`, name)
	r, err := http.NewRequest("POST", strings.TrimSuffix(u.cred.Endpoint, "/")+"/", bytes.NewReader(body))
	if err != nil {
		u.t.Fatal(err)
	}
	r.Header.Set("X-Amz-Target", "AmazonSSM.GetParameter")
	sigv4test.SignFor("ssm", r, fmt.Sprintf("%x", sha256.Sum256(body)), u.AccessKeyID, u.SecretAccessKey)
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		u.t.Fatal(err)
	}
	defer resp.Body.Close()
	if got, _ := io.ReadAll(resp.Body); !strings.Contains(string(got), want) {
		u.t.Errorf("parameter %s: %s, want %s", name, got, want)
	}
}

func (u imageUser) refused(want string, args ...string) {
	u.t.Helper()
	if _, err := u.try(args...); !strings.Contains(fmt.Sprint(err), want) {
		u.t.Errorf("eucad %v: %v, want %s", args, err, want)
	}
}

func writeImageFile(t *testing.T, dir, name, content string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(content), 0o644); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestPublishVendorImage(t *testing.T) {
	u := newImageUser(newCloud(t))
	const ami, owner, parameter = "ami-0123456789abcdef0", "099720109477", "/aws/service/canonical/current"
	file := writeImageFile(t, t.TempDir(), "disk", "bytes")
	importing := func(args ...string) []string {
		return append([]string{"image", "import", file, "--name", "ubuntu/noble"}, args...)
	}
	if got := u.eucad(importing("--owner", owner, "--owner-alias", "canonical", "--image-id", ami,
		"--parameter", parameter, "--parameter", parameter+"2")...); strings.TrimSpace(got) != ami {
		t.Fatalf("import printed %q", got)
	}
	for n := range 6 { // more than an account may publish, under a name that another vendor has
		u.eucad(importing("--owner", fmt.Sprint(100000000000+n))...)
	}
	u.refused("already in use by AMI "+ami, importing("--owner", owner)...)
	u.refused("The id "+ami+" is already in use", importing("--image-id", ami)...)
	u.refused("is the account tenant", importing("--owner", u.Account)...)
	u.refused("12 digits", importing("--owner", "amazon")...)
	u.refused("--owner is empty", importing("--owner", "")...)
	u.refused("needs --owner", importing("--owner-alias", "amazon")...)
	u.refused("needs --owner or --public", importing("--parameter", parameter)...)
	u.refused("under /aws/service/", importing("--public", "--parameter", "/golden")...)
	u.refused("Invalid id", importing("--image-id", "ami-1")...)

	for _, selection := range []string{"Owner.1=" + owner, "Owner.1=canonical",
		"Filter.1.Name=owner-id&Filter.1.Value.1=" + owner, "Filter.1.Name=owner-alias&Filter.1.Value.1=canonical",
		"Filter.1.Name=public-ssm-parameter-name&Filter.1.Value.1=" + parameter[1:]} {
		u.expect("DescribeImages&"+selection, ami, "<imageOwnerId>"+owner+"<", "<imageOwnerAlias>canonical<",
			"<imageLocation>canonical/ubuntu/noble<", "<isPublic>true<", "!100000000000")
	}
	u.expect("DescribeImages&Owner.1=self&Owner.2=amazon", "DescribeImagesResponse", "!ami-")
	u.expect("DescribeImages&Owner.1=nobody", "InvalidUserID.Malformed")
	snapshot := regexp.MustCompile(`snap-\w+`).FindString(u.expect("DescribeSnapshots&Owner.1="+owner, "canonical"))
	for _, form := range []string{"DeregisterImage&ImageId=" + ami, "DisableImage&ImageId=" + ami,
		"ModifyImageAttribute&Description.Value=x&ImageId=" + ami, "DeleteSnapshot&SnapshotId=" + snapshot,
		"ResetImageAttribute&Attribute=launchPermission&ImageId=" + ami,
		"ResetSnapshotAttribute&Attribute=createVolumePermission&SnapshotId=" + snapshot} {
		u.expect(form, "<Error>")
		if status, answer := u.ec2("Action=" + form); status == http.StatusOK {
			t.Errorf("the account admin may %s: %s", form, answer)
		}
	}
	u.expect("CopyImage&Name=mine&SourceRegion="+u.Region+"&SourceImageId="+ami, "<imageId>")
	u.expect("DescribeImages&Owner.1=self", "<imageOwnerId>"+u.Account, "!imageOwnerAlias", "!publicSsmParameterName")

	u.expectParameter(parameter+"2", ami)
	launched := u.expect("RunInstances&MinCount=1&MaxCount=1&ImageId=resolve:ssm:"+parameter, "<imageId>"+ami+"<")
	if got := u.eucad("image", "list"); !regexp.MustCompile(ami + " +" + owner + " +canonical .*" + parameter).
		MatchString(got) {
		t.Errorf("image list:\n%s", got)
	}
	u.eucad("image", "remove", "--yes", ami)
	u.refused("does not exist", "image", "remove", "--yes", ami)
	u.expectParameter(parameter, "ParameterNotFound")
	u.expect("DescribeSnapshots&SnapshotId.1="+snapshot, "InvalidSnapshot.NotFound")
	u.until(func() bool {
		return strings.Contains(u.expect("DescribeInstances&InstanceId.1="+instanceID.FindStringSubmatch(launched)[1]),
			"<name>running<")
	})
	u.eucad("check")
}

func TestPullFromMirror(t *testing.T) {
	u := newImageUser(newCloud(t))
	const file, parameter = "debian-12-genericcloud-amd64.qcow2", "/aws/service/debian/release/12/latest/amd64"
	root := t.TempDir()
	dir := filepath.Join(root, "cloud.debian.org/images/cloud/bookworm/latest")
	release := func(build, content string) {
		writeImageFile(t, dir, file, content)
		writeImageFile(t, dir, "SHA512SUMS", fmt.Sprintf("%x  %s\n", sha512.Sum512([]byte(content)), file))
		writeImageFile(t, dir, "debian-12-genericcloud-amd64.json", `{"cloud.debian.org/version": "`+build+`"}`)
	}
	var downloads atomic.Int32
	var truncate atomic.Bool
	mirror := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, file) {
			if downloads.Add(1); truncate.Load() {
				w.Header().Set("Content-Length", "100")
				io.WriteString(w, "short")
				return
			}
		}
		http.FileServer(http.Dir(root)).ServeHTTP(w, r)
	}))
	defer mirror.Close()
	t.Setenv("EUCAD_IMAGE_MIRROR", mirror.URL)
	pulling := []string{"image", "pull", "debian-12", "--quiet"}
	pull := func(more ...string) string { return strings.TrimSpace(u.eucad(append(pulling, more...)...)) }

	u.refused("SHA512SUMS: 404", pulling...)
	u.refused("it has debian-13, debian-12,", "image", "pull", "debian")
	release("20261101-1", "first")
	first := pull()
	u.expect("DescribeImages&Owner.1=136693071363&Filter.1.Name=name&Filter.1.Value.1=debian-12-amd64-*", first,
		"<name>debian-12-amd64-20261101-1<", "<rootDeviceName>/dev/xvda<", "<volumeSize>8<")
	if again, local := pull(), pull("--mirror", root); again != first || local != first || downloads.Load() != 1 {
		t.Errorf("pulling again gave %s and %s after %d downloads, want %s after 1", again, local, downloads.Load(), first)
	}
	u.expectParameter(parameter, `"Version":1`)

	release("20261201-2", "second")
	writeImageFile(t, dir, file, "damaged")
	u.refused("Checksum mismatch", pulling...)
	truncate.Store(true)
	u.refused(file+": unexpected EOF", pulling...)
	truncate.Store(false)
	u.expectParameter(parameter, first)
	u.expect("DescribeImages", "!20261201")

	release("20261201-2", "second")
	second := pull()
	u.expectParameter(parameter, second)
	u.expectParameter("/aws/service/debian/release/bookworm/latest/amd64", second)
	u.expect("DescribeImages&ImageId.1="+first, "available", "!publicSsmParameterName")
	u.expect("RunInstances&MinCount=1&MaxCount=1&ImageId="+second, "<deviceName>/dev/xvda<")

	release("20261201-2", "rebuilt")
	third := pull()
	u.expect("DescribeImages&ImageId.1="+third, "<name>debian-12-amd64-20261201-2.1<")
	u.eucad("image", "remove", "--yes", third)
	u.expectParameter(parameter, second)
	release("20261101-1", "first") // the vendor withdraws a build
	if got := pull(); got != first {
		t.Errorf("pulled %s, want %s", got, first)
	}
	u.expectParameter(parameter, first)

	// What --json prints is a catalog that a site can edit.
	own := writeImageFile(t, root, "catalog.json",
		strings.ReplaceAll(u.eucad("image", "catalog", "--json"), `"debian-12"`, `"golden"`))
	if got := u.eucad("image", "catalog", "--catalog", own); !strings.Contains(got, "\ngolden ") {
		t.Errorf("image catalog:\n%s", got)
	}
	u.eucad("image", "pull", "golden", "--quiet", "--catalog", mirror.URL+"/catalog.json")
}

func TestImageListHasPlainImports(t *testing.T) {
	c := newCloud(t)
	ami := c.image()
	c.prints("image list", ami+` admin `)
	c.prints("image list --json --all", ami)
	if got := c.eucad("image", "list", "--json"); strings.Contains(got, ami) {
		t.Errorf("an account's image is listed as published:\n%s", got)
	}
	c.ec2("Action=DeregisterImage&ImageId=" + ami)
	if got := c.eucad("image", "list"); strings.Contains(got, ami) {
		t.Errorf("a deregistered image is listed:\n%s", got)
	}
}
