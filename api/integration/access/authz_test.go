package access

import (
	"context"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"eucad/api/service/servicetest"
	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/base/clock"
)

// public are the actions that need no permission on AWS either.
var public = []string{"sts:GetCallerIdentity", "sts:GetSessionToken", "sts:AssumeRoleWithWebIdentity"}

// unnamed are the operations of S3 that a denial records under another one's name. api/s3 tests PostObject's forms.
var unnamed = []string{"CopyObject", "HeadObject", "ListObjectsV2", "PostObject", "UploadPartCopy"}

// An action without a declaration is denied to everyone but the root user, which is safe but useless.
func TestEveryActionIsDeclared(t *testing.T) {
	t.Parallel()
	for _, s := range servicetest.New(t).FrontEnd().Services() {
		name, actions := s.Name, s.Served()
		for _, action := range actions {
			if s.Permissions[action] == nil && name != "s3" { // S3's table of operations has their rights
				t.Errorf("%s:%s declares no permissions", name, action)
			}
		}
		for action := range s.Permissions {
			if !slices.Contains(actions, action) {
				t.Errorf("%s:%s declares permissions, but is not served", name, action)
			}
		}
	}
}

// TestDenialMatrix tries every action of every service on one account's resources, as five callers without rights.
func TestDenialMatrix(t *testing.T) {
	t.Parallel()
	var ahead atomic.Int64
	var dir string
	f := newFixture(t, func(o *sim.Options) {
		dir = o.Config.Dir
		o.Clock = clock.WithWall(nil, func() time.Time { return time.Now().UTC().Add(time.Duration(ahead.Load())) })
	})
	assume := func(arn, seconds string) *servicetest.Client {
		c := f.Root.Session(f.Root.Query("sts:AssumeRole", "RoleArn", arn, "RoleSessionName", "test",
			"DurationSeconds", seconds))
		c.Query("ec2:DescribeVpcs").OK(marker)
		return c
	}
	expired, deleted := assume(f.values["RoleArn"], "900"), assume(f.addRole("deleted", "first"), "3600")
	ahead.Store(int64(16 * time.Minute))
	f.Root.Query("iam:DeleteRolePolicy", "RoleName", "deleted", "PolicyName", "all").OK()
	f.Root.Query("iam:DeleteRole", "RoleName", "deleted").OK()
	f.addRole("deleted", "second") // the name alone must not revive the session
	nobody := f.Root.AddUser("nobody")
	elsewhere := f.Root.AddUser("elsewhere", servicetest.Policy(`"Effect": "Allow", "Action": "*",
		"Resource": ["arn:aws:*:*:*:*/unrelated", "arn:aws:s3:::unrelated"]`))
	denied := []string{"UnauthorizedOperation", "AccessDenied", "AccessDeniedException", "AuthorizationError", "Forbidden"}
	callers := []struct {
		name   string
		client *servicetest.Client
		codes  []string
	}{
		{"a user without rights", nobody, denied},
		{"a user with rights on another resource", elsewhere, denied},
		{"an expired session", expired, []string{"RequestExpired", "ExpiredToken", "ExpiredTokenException", "Bad Request"}},
		{"a deleted role", deleted, []string{"AuthFailure", "InvalidClientTokenId", "InvalidAccessKeyId", "InvalidToken",
			"UnrecognizedClientException", "Forbidden", "Bad Request"}},
		{"another account", f.Other, nil}, // it may act on its own resources of the same names
	}
	before := f.settled()

	for _, s := range f.FrontEnd().Services() {
		for _, r := range f.requests(s) {
			for i, c := range callers {
				got := r.send(c.client)
				if i == 0 && (got.Status == http.StatusNotImplemented || got.Status == http.StatusMethodNotAllowed ||
					r.name == "s3:POST /target") {
					break // no operation of S3
				}
				refused := slices.Contains(c.codes, got.Code()) || c.codes == nil && got.Status < 500 ||
					i < 2 && slices.Contains(public, r.name) ||
					strings.Contains(got.Body, "<Error><Key>key</Key><Code>AccessDenied<") // DeleteObjects
				if !refused || strings.Contains(got.Body, marker) {
					t.Errorf("%s by %s = %d %.400s", r.name, c.name, got.Status, got.Body)
				}
			}
		}
	}

	f.Must(f.Read(t.Context(), func(ctx context.Context, rx store.Rx) error {
		changes, err := rx.Changes(ctx, before, 10_000)
		for _, c := range changes {
			if c.AccountID == f.Root.Account {
				t.Errorf("%s %s has changed", c.Kind, c.ID)
			}
		}
		return err
	}))
	f.Root.REST("s3", http.MethodGet, "/target/key", "").OK(marker)
	services := f.FrontEnd().Services()
	f.Must(f.Stop())
	trail := readAll(t, filepath.Join(dir, "audit"))
	for _, s := range services {
		for _, action := range s.Served() {
			event := `"eventSource":"` + s.Name + `.amazonaws.com","eventName":"` + action + `"`
			if !strings.Contains(trail, event) && !slices.Contains(unnamed, action) {
				t.Errorf("the matrix has no request for %s:%s", s.Name, action)
			}
		}
	}
	for _, secret := range []string{marker, nobody.Secret, expired.Secret, expired.Token} {
		if strings.Contains(trail, secret) {
			t.Errorf("the audit trail contains %.20q", secret)
		}
	}
}

// settled waits until the fixture's resources are at rest, and returns the store's revision.
func (f *fixture) settled() uint64 {
	db := f.FrontEnd().DB()
	for {
		changed := db.Changed()
		if f.Root.Query("ec2:DescribeInstances").OK().Field("name") == "running" &&
			f.Root.Query("elbv2:DescribeLoadBalancers").OK().Field("Code") == "active" &&
			f.Root.Query("rds:DescribeDBInstances").OK().Field("DBInstanceStatus") != "creating" &&
			!strings.Contains(f.Root.Query("ec2:DescribeVolumes").OK().Body, "ing</status>") {
			return db.Rev()
		}
		<-changed
	}
}

func readAll(t *testing.T, dir string) (text string) {
	files, _ := filepath.Glob(dir + "/*")
	for _, name := range files {
		b, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		text += string(b)
	}
	return text
}
