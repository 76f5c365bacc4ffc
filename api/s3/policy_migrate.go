package s3

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"reflect"
	"slices"
	"strings"

	"eucad/api/policy"
	"eucad/store/object"
)

// Release 0.7 gave some parts of a bucket policy another meaning. This file rewrites its policies once, so that they
// admit nobody new. Added conditions use operators that 0.7 lacked, and so never replace one of the policy's own.

// currentPolicy is the setting that marks a policy as stored or rewritten after release 0.7.
const currentPolicy = "currentPolicy"

// MigratePolicies rewrites the policies that release 0.7 stored. Call it before serving requests.
func MigratePolicies(ctx context.Context, objects *object.Store) error {
	s := &Server{Store: objects}
	for _, b := range s.Store.Buckets("") {
		if b.Settings["policy"] == "" || b.Settings[currentPolicy] != "" {
			continue
		}
		restricted := s.publicAccessOf(b).RestrictPublicBuckets
		err := s.Store.SetBucket(ctx, b, func(b *object.Bucket) error {
			migratePolicy(b, restricted)
			return nil
		})
		if err != nil {
			return fmt.Errorf("migrate the policy of the bucket %s: %w", b.Name, err)
		}
		slog.Info("migrated a bucket policy of release 0.7", "account", b.Owner, "bucket", b.Name)
	}
	return nil
}

// migratePolicy changes b's settings. restricted says that RestrictPublicBuckets applies to it.
func migratePolicy(b *object.Bucket, restricted bool) {
	text, done := b.Settings["policy"], b.Settings[currentPolicy] != ""
	b.Settings[currentPolicy] = "true"
	var d oldPolicy
	p, err := policy.Load(text)
	if done || err != nil || json.Unmarshal([]byte(text), &d.header) != nil { // an unreadable one denies everything
		return
	}
	for _, s := range p.Statements {
		d.Statement = append(d.Statement, newOldStatement(s))
	}
	was := slices.Clone(d.Statement)
	steps := []func(oldStatement) []oldStatement{keepTaggingDenied, keepAnonymousOut, splitAtEndpoints}
	if d.Version == "2012-10-17" {
		steps = slices.Insert(steps, 0, escapeVariables)
	}
	for _, step := range steps {
		var next []oldStatement
		for _, s := range d.Statement {
			next = append(next, step(s)...)
		}
		d.Statement = next
	}
	if restricted && slices.ContainsFunc(was, wasPublic) && !load(d.Statement...).Public() {
		for i, s := range d.Statement { // the block has kept other accounts out, and no longer would
			if s.Effect == "Allow" {
				d.Statement[i] = s.with("StringEqualsIgnoreCaseIfExists", "aws:PrincipalAccount", b.Owner)
			}
		}
	}
	if !reflect.DeepEqual(was, d.Statement) {
		b.Settings["policy"] = d.text()
	}
}

type header struct {
	Version, Id string `json:",omitempty"`
}

type oldPolicy struct {
	header
	Statement []oldStatement
}

func (d oldPolicy) text() string {
	b, _ := json.Marshal(d) // strings always marshal
	return string(b)
}

func load(statements ...oldStatement) *policy.Policy {
	return loadPolicy(oldPolicy{Statement: statements}.text())
}

// An oldStatement has what 0.7 accepted. Copies share their lists and maps, so those are never modified.
type oldStatement struct {
	Sid                                      string `json:",omitempty"`
	Effect                                   string
	Principal, NotPrincipal                  any                            `json:",omitempty"`
	Action, NotAction, Resource, NotResource []string                       `json:",omitempty"`
	Condition                                map[string]map[string][]string `json:",omitempty"`
}

func newOldStatement(s policy.Statement) oldStatement {
	principal := func(p *policy.Principals) any {
		if p == nil {
			return nil
		} else if p.Untyped {
			return "*"
		}
		return map[string][]string{"AWS": append([]string{}, p.AWS...)}
	}
	out := oldStatement{s.ID(), s.Effect, principal(s.Principal), principal(s.NotPrincipal), s.Action, s.NotAction,
		s.Resource, s.NotResource, nil}
	for _, c := range s.Conditions {
		out = out.with(c.Operator, c.Key, c.Values...)
	}
	return out
}

// with returns s with another condition.
func (s oldStatement) with(operator, key string, values ...string) oldStatement {
	keys := map[string][]string{key: append([]string{}, values...)}
	maps.Copy(keys, s.Condition[operator])
	all := map[string]map[string][]string{}
	maps.Copy(all, s.Condition)
	all[operator], s.Condition = keys, all
	return s
}

// mapConditions returns s with the keys and values that change returns. The key "" drops a condition.
func (s oldStatement) mapConditions(change func(operator, key string, v []string) (string, []string)) oldStatement {
	old := s.Condition
	s.Condition = nil
	for operator, keys := range old {
		for key, values := range keys {
			if key, values = change(operator, key, values); key != "" {
				s = s.with(operator, key, values...)
			}
		}
	}
	return s
}

// filter returns s with only some of its conditions.
func (s oldStatement) filter(keep func(operator, key string) bool) oldStatement {
	return s.mapConditions(func(operator, key string, values []string) (string, []string) {
		if !keep(operator, key) {
			return "", nil
		}
		return key, values
	})
}

// escapeVariables keeps ${...} literal text, as it was. Where that widens a Deny, it also becomes a variable.
func escapeVariables(s oldStatement) []oldStatement {
	escape := func(texts []string, negated bool) (out []string) {
		for _, text := range texts {
			literal := strings.ReplaceAll(text, "${", "${$}{")
			if out = append(out, literal); literal != text && s.Effect == "Deny" && !negated {
				out = append(out, text)
			}
		}
		return out
	}
	s.Resource, s.NotResource = escape(s.Resource, false), escape(s.NotResource, true)
	return []oldStatement{s.mapConditions(func(operator, key string, values []string) (string, []string) {
		return key, escape(values, strings.Contains(operator, "Not"))
	})}
}

// keepTaggingDenied extends a Deny of a bucket's tags to S3 Control's actions, which its author could not name.
func keepTaggingDenied(s oldStatement) []oldStatement {
	covers := func(action string) bool {
		return policy.Values(s.Action).MatchAction(action) ||
			s.NotAction != nil && !policy.Values(s.NotAction).MatchAction(action)
	}
	more := s
	more.Sid, more.Action, more.NotAction = "", nil, nil
	for _, pair := range [][2]string{{"s3:GetBucketTagging", "s3:ListTagsForResource"},
		{"s3:PutBucketTagging", "s3:TagResource"}, {"s3:PutBucketTagging", "s3:UntagResource"}} {
		if s.Effect == "Deny" && covers(pair[0]) && !covers(pair[1]) {
			more.Action = append(more.Action, pair[1])
		}
	}
	if more.Action == nil {
		return []oldStatement{s}
	}
	return []oldStatement{s, more}
}

// keepAnonymousOut allows for unsigned requests, whose aws:PrincipalAccount was absent and is now "anonymous".
func keepAnonymousOut(s oldStatement) []oldStatement {
	isAccount := func(_, key string) bool { return strings.EqualFold(key, "aws:PrincipalAccount") }
	conditions := load(oldStatement{Effect: "Allow", Condition: s.filter(isAccount).Condition})
	holds := func(values ...string) bool {
		return conditions.Evaluate(&policy.Request{Action: "s3:GetObject",
			Context: func(string) ([]string, bool) { return values, true }}) == policy.Allow
	}
	switch then, now := holds(), holds("anonymous"); {
	case s.Effect == "Allow" && now && !then:
		s = s.with("StringNotEqualsIgnoreCase", "aws:PrincipalType", "Anonymous")
	case s.Effect == "Deny" && then && !now:
		more := s.filter(func(operator, key string) bool { return !isAccount(operator, key) })
		more.Sid = ""
		return []oldStatement{s, more.with("StringEqualsIgnoreCase", "aws:PrincipalType", "Anonymous")}
	}
	return []oldStatement{s}
}

// splitAtEndpoints allows for VPC endpoints, through which aws:SourceIp had the value that aws:VpcSourceIp has now.
func splitAtEndpoints(s oldStatement) []oldStatement {
	inside := s.mapConditions(func(_, key string, values []string) (string, []string) {
		if strings.EqualFold(key, "aws:SourceIp") {
			key = key[:len("aws:")] + "Vpc" + key[len("aws:"):]
		}
		return key, values
	})
	if reflect.DeepEqual(inside, s) {
		return []oldStatement{s}
	}
	inside.Sid = ""
	inside = inside.with("Null", "aws:VpcSourceIp", "false")
	if s.Effect == "Deny" {
		return []oldStatement{s.with("Null", "aws:VpcSourceIp", "true"), inside}
	}
	outside := s.with("Null", "aws:SourceIp", "false")
	if load(inside).Public() && !load(s).Public() { // any tenant can give an instance the address
		return []oldStatement{outside}
	}
	return []oldStatement{outside, inside}
}

// wasPublic reports whether a statement counted as public. Only three conditions could prevent that.
func wasPublic(s oldStatement) bool {
	return load(s.filter(func(operator, key string) bool {
		return slices.Contains([]string{"IpAddress aws:SourceIp", "StringEquals aws:SourceVpc",
			"StringEquals aws:SourceVpce"}, operator+" "+key)
	})).Public()
}
