package authz

import (
	"context"
	"net/http/httptest"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"eucad/api/policy"
	"eucad/store/cloud"
)

const (
	own, foreign = "111111111111", "222222222222"
	userARN      = "arn:aws:iam::" + own + ":user/alice"
	roleARN      = "arn:aws:iam::" + own + ":role/web"
	sessionARN   = "arn:aws:sts::" + own + ":assumed-role/web/s"
)

func source(t testing.TB, statements ...string) Source {
	t.Helper()
	p, err := policy.Parse(`{"Version": "2012-10-17", "Statement": [{` + strings.Join(statements, "}, {") + `}]}`)
	if err != nil {
		t.Fatal(err)
	}
	return Source{"test", p}
}

func newIdentity(kind string) *Identity {
	switch kind {
	case "root":
		return &Identity{Account: own}
	case "user":
		return &Identity{Account: own, Names: policy.Identity{ARN: userARN, ID: "AIDA1"},
			Principal: &cloud.Principal{Type: cloud.IAMUser, Account: own, ARN: userARN, ID: "AIDA1"}}
	case "role":
		return &Identity{Account: own, Names: policy.Identity{ARN: roleARN, ID: "AROA1", SessionARN: sessionARN},
			Principal: &cloud.Principal{Type: cloud.AssumedRole, Account: own, Name: "web", ID: "AROA1",
				Session: &cloud.Session{Name: "s"}}}
	}
	return new(Identity)
}

// The cases follow "How AWS enforcement code logic evaluates requests" and "Cross-account policy evaluation logic".
func TestDecide(t *testing.T) {
	t.Parallel()
	const allow, deny, other = `"Effect": "Allow", "Action": "*"`, `"Effect": "Deny", "Action": "*"`,
		`"Effect": "Allow", "Action": "other:*"`
	to := func(effect, principal string) string { return effect + `, "Principal": {"AWS": "` + principal + `"}` }
	for _, tt := range []struct {
		name, caller, owner                         string
		identity, boundary, session, limit, ownRule string
		kind, deniedBy                              PolicyKind
	}{
		{name: "root", caller: "root"},
		{name: "root under a limit", caller: "root", limit: other, deniedBy: AccountPolicy},
		{name: "no policy", caller: "user", deniedBy: IdentityPolicy},
		{name: "a boundary grants nothing", caller: "user", boundary: allow, deniedBy: IdentityPolicy},
		{name: "outside the boundary", caller: "user", identity: allow, boundary: other, deniedBy: Boundary},
		{name: "outside the session", caller: "role", identity: allow, session: other, deniedBy: SessionPolicy},
		{name: "resource names the user", caller: "user", boundary: other, ownRule: to(allow, userARN)},
		{name: "but a Deny wins", caller: "user", boundary: deny, ownRule: to(allow, userARN), deniedBy: Boundary},
		{name: "resource names the role", caller: "role", ownRule: to(allow, roleARN)},
		{name: "which the session limits", caller: "role", session: other, ownRule: to(allow, roleARN),
			deniedBy: SessionPolicy},
		{name: "resource names the session", caller: "role", session: other, ownRule: to(allow, sessionARN)},
		{name: "resource names the account", caller: "user", ownRule: to(allow, own), deniedBy: IdentityPolicy},
		{name: "resource denies the account", caller: "user", identity: allow, ownRule: to(deny, own),
			deniedBy: ResourcePolicy},
		{name: "key policy binds root", caller: "root", kind: KeyPolicy, ownRule: to(allow, userARN), deniedBy: KeyPolicy},
		{name: "key policy delegates", caller: "user", identity: allow, kind: KeyPolicy, ownRule: to(allow, own)},
		{name: "foreign without its policy", caller: "user", owner: foreign, identity: allow, deniedBy: ResourcePolicy},
		{name: "foreign without ours", caller: "user", owner: foreign, ownRule: to(allow, userARN),
			deniedBy: IdentityPolicy},
		{name: "foreign with both", caller: "user", owner: foreign, identity: allow, ownRule: to(allow, own)},
		{name: "anonymous", owner: own, ownRule: to(allow, own), deniedBy: ResourcePolicy},
		{name: "public", owner: own, ownRule: to(allow, "*")},
	} {
		id, p := newIdentity(tt.caller), Permission{Action: "s3:GetObject", Resource: "r", Owner: tt.owner, Kind: tt.kind}
		optional := func(statement string) *Source {
			if statement == "" {
				return nil
			}
			return new(source(t, statement))
		}
		id.Boundary, id.Limit = optional(tt.boundary), optional(tt.limit)
		if s := optional(tt.identity); s != nil {
			id.Policies = []Source{*s}
		}
		if s := optional(tt.session); s != nil {
			id.Session = []Source{*s}
		}
		if s := optional(tt.ownRule); s != nil {
			p.Policy = s.Policy
		}
		if d := NewCaller(id, "s3", nil).Decide(&p); d.Allowed != (tt.deniedBy == "") || !d.Allowed && d.Kind != tt.deniedBy {
			t.Errorf("%s: %+v, want denied by %q", tt.name, d, tt.deniedBy)
		}
	}
}

func TestEndpointNeedNotAllowOtherServices(t *testing.T) {
	t.Parallel()
	c := NewCaller(newIdentity("root"), "ec2", nil)
	c.Endpoint = new(source(t, `"Effect": "Allow", "Action": "ec2:RunInstances"`, `"Effect": "Deny", "Action": "kms:*"`))
	for action, want := range map[string]bool{"iam:PassRole": true, "ec2:CreateTags": false, "kms:Decrypt": false} {
		if d := c.Decide(&Permission{Action: action}); d.Allowed != want {
			t.Errorf("%s: %+v", action, d)
		}
	}
}

// A policy that named a deleted user must not apply to a new user of that name, unless it denies.
func TestBindings(t *testing.T) {
	t.Parallel()
	for effect, want := range map[string]Decision{
		"Allow": {Kind: IdentityPolicy}, "Deny": {Kind: ResourcePolicy, Explicit: true},
	} {
		s := source(t, `"Effect": "`+effect+`", "Action": "*", "Principal": {"AWS": "`+userARN+`"}`)
		s.Bindings = map[string]string{userARN: "AIDA0"}
		if got := NewCaller(newIdentity("user"), "s3", nil).Decide(&Permission{Policy: s.Policy}); got != want {
			t.Errorf("%s: %+v, want %+v", effect, got, want)
		}
	}
}

// The long s folds to s but has more bytes. It must not hide the real tag from a Deny.
func TestLookAlikeTagHidesNothing(t *testing.T) {
	t.Parallel()
	var keys Keys
	keys.AddRequestTag("\u017ftage", "test")
	keys.AddRequestTag("stage", "prod")
	if got, _ := keys.Find("aws:RequestTag/stage"); !slices.Contains(got, "prod") {
		t.Errorf("the values are %q", got)
	}
}

func TestUndeclaredActionsAreDenied(t *testing.T) {
	t.Parallel()
	id := newIdentity("user")
	id.Policies = []Source{source(t, `"Effect": "Allow", "Action": "*", "Resource": "*"`)}
	ctx := With(t.Context(), NewCaller(id, "iam", nil))
	declarations := Declarations{"Declared": OnAny("iam:Declared"),
		"Empty": func(context.Context, any) error { return nil }}
	for action, want := range map[string]string{"Declared": "", "Empty": "AccessDenied", "Missing": "AccessDenied"} {
		if err := declarations.Run(ctx, action, nil); cloud.FaultCode(err) != want {
			t.Errorf("%s: %v, want %q", action, err, want)
		}
	}
}

func TestDecideAllocatesNothing(t *testing.T) {
	if info, _ := debug.ReadBuildInfo(); slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"}) {
		t.Skip("the race detector empties pools at random; BenchmarkDecision reports the allocations too")
	}
	id := newIdentity("user")
	id.Keys.Add("aws:username", "alice")
	id.Keys.Add("aws:PrincipalArn", userARN)
	id.Policies = []Source{source(t, `"Effect": "Allow", "Action": ["ec2:*", "s3:*et?bject"],
		"Resource": "arn:aws:s3:::b/${aws:username}/*x?z*", "Condition": {
		"StringEquals": {"aws:ResourceAccount": "`+own+`", "aws:username": "${aws:username}"},
		"StringEqualsIgnoreCase": {"aws:username": "ALICE"}, "ArnLike": {"aws:PrincipalArn": "arn:aws:iam::*:user/*"},
		"IpAddress": {"aws:SourceIp": ["10.0.0.1", "192.0.2.0/24"]}, "Bool": {"aws:SecureTransport": false},
		"DateGreaterThan": {"aws:CurrentTime": ["2999-01-01", "1000000000"]}, "NumericLessThan": {"aws:EpochTime": 1e12},
		"Null": {"absent": true}, "ForAllValues:StringLike": {"aws:TagKeys": "a*"}}`)}
	c := NewHTTPCaller(id, "s3", "test-1", httptest.NewRequest("GET", "/", nil), time.Unix(1_800_000_000, 0))
	p := Permission{Action: "s3:GetObject", Resource: "arn:aws:s3:::b/alice/wxyz",
		Keys: Keys{{"aws:TagKeys", []string{"a"}}}}
	if n := testing.AllocsPerRun(100, func() {
		if d := c.Decide(&p); !d.Allowed {
			t.Fatalf("denied: %+v", d)
		}
	}); n != 0 {
		t.Errorf("a decision allocates %v times", n)
	}
}
