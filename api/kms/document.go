package kms

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"eucad/api/authz"
	"eucad/api/iam/policydoc"
	"eucad/api/policy"
	"eucad/store"
	"eucad/store/base/lazy"
	"eucad/store/cloud"
	"eucad/store/module/kms"
	"eucad/store/schema"
)

const maxPolicyBytes = 32 << 10 // as on AWS

// identityARN matches the ARN of a user, a role or a session.
var identityARN = lazy.Regexp(
	`^arn:aws:(iam::\d{12}:(user|role)|sts::\d{12}:(assumed-role|federated-user))/[^*?\s]+$`)

// managedVia has the services with an AWS managed key, and the service through which each key is used.
var managedVia = func() map[string]string {
	via := map[string]string{"ebs": "ec2", "rds": "rds", "s3": "s3", "sns": "sns"}
	for _, m := range schema.Encrypting() {
		via[m.Name] = m.Name
	}
	delete(via, "logs") // it takes only customers' keys
	return via
}()

// managedPolicy allows nobody to change the key. Its arguments are the account, the service and the region.
const managedPolicy = `{
  "Version": "2012-10-17",
  "Id": "auto-%[2]s-1",
  "Statement": [{
    "Sid": "Allow all principals of the account to use the key through the service",
    "Effect": "Allow",
    "Principal": {"AWS": "*"},
    "Action": ["kms:Encrypt", "kms:Decrypt", "kms:ReEncrypt*", "kms:GenerateDataKey*", "kms:CreateGrant",
      "kms:DescribeKey"],
    "Resource": "*",
    "Condition": {"StringEquals": {"kms:CallerAccount": "%[1]s", "kms:ViaService": "%[2]s.%[3]s.amazonaws.com"}}
  }, {
    "Sid": "Allow the account to read the metadata of the key",
    "Effect": "Allow",
    "Principal": {"AWS": "arn:aws:iam::%[1]s:root"},
    "Action": ["kms:Describe*", "kms:Get*", "kms:List*", "kms:RevokeGrant"],
    "Resource": "*"
  }]
}`

// document returns the key policy of k.
func (a *access) document(k *kms.Key) string {
	if k.Managed() {
		return fmt.Sprintf(managedPolicy, k.AccountID, managedVia[k.Service], a.region)
	}
	return k.Policy
}

// setPolicy validates a key policy and gives it to k. Unless bypass is set, the caller must be able to replace it.
func (s *server) setPolicy(ctx context.Context, rx store.Rx, k *kms.Key, document string, bypass bool) error {
	if len(document) > maxPolicyBytes {
		return cloud.Faultf("LimitExceededException", "A key policy can have at most %d bytes.", maxPolicyBytes)
	}
	p, err := policy.Parse(document)
	for i := 0; err == nil && i < len(p.Statements); i++ {
		err = checkStatement(&p.Statements[i], k.ARN)
	}
	if err != nil {
		return malformed("%v", err)
	}
	bindings, unknown, err := s.Directory.Bind(ctx, rx, p)
	switch {
	case err != nil:
		return err
	case unknown != "":
		return malformed("Policy contains a statement with one or more invalid principals: %.2048s does not exist.", unknown)
	}
	k.Policy, k.Bindings = document, bindings
	if bypass {
		return nil
	}
	next, err := s.permissionOn(ctx, rx, k, use{action: "PutKeyPolicy", keys: bypassKey(false)})
	if err == nil && !authz.From(ctx).Decide(&next).Allowed {
		return malformed("The new key policy will not allow you to update the key policy in the future.")
	}
	return err
}

func bypassKey(bypass bool) authz.Keys {
	return authz.Keys{{Name: "kms:BypassPolicyLockoutSafetyCheck", Values: []string{fmt.Sprint(bypass)}}}
}

func malformed(format string, args ...any) error {
	return cloud.Faultf("MalformedPolicyDocumentException", format, args...)
}

// checkStatement applies the rules for the policy of the key with this ARN.
func checkStatement(s *policy.Statement, arn string) error {
	principals := cmp.Or(s.Principal, s.NotPrincipal)
	switch {
	case principals == nil:
		return s.Errorf("Policy contains a statement with no principal")
	case s.Resource == nil && s.NotResource == nil:
		return s.Errorf(`Missing required field Resource; in a key policy, "*" means this key`)
	case len(principals.CanonicalUser) > 0:
		return s.Errorf("A key policy cannot name a canonical user")
	}
	for _, name := range principals.AWS {
		if name != "*" && policy.Account(name) == "" && !identityARN.MatchString(name) {
			return s.Errorf("Policy contains a statement with one or more invalid principals: %.200q", name)
		}
	}
	for _, action := range slices.Concat(s.Action, s.NotAction) {
		if action != "*" && !strings.Contains(action, ":") {
			return s.Errorf("The action %.100q needs a prefix, such as kms:", action)
		}
	}
	return cmp.Or(checkCoversKey(s, arn), policydoc.CheckNames(s))
}

// checkCoversKey refuses a statement whose resources leave out the key, which is all that its policy is asked about.
func checkCoversKey(s *policy.Statement, arn string) error {
	matches := func(pattern string) bool { return policy.Match(pattern, arn) }
	mayMatch := func(pattern string) bool { return matches(pattern) || strings.Contains(pattern, "${") }
	if s.Resource != nil && !slices.ContainsFunc(s.Resource, mayMatch) || slices.ContainsFunc(s.NotResource, matches) {
		return s.Errorf(`The statement's resources do not include this key; in a key policy, "*" means this key`)
	}
	return nil
}

// A policyCache keeps compiled key policies by their text, so it never has a stale one.
type policyCache struct {
	mu       sync.Mutex
	compiled map[string]*policy.Policy
	bytes    int
}

const maxCachedBytes = 4 << 20 // of text; then the cache starts again

func (c *policyCache) compile(document string, bindings map[string]string) (_ *policy.Policy, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.compiled[document]
	if p == nil {
		if p, err = policy.Load(document); err != nil {
			return nil, fmt.Errorf("load a key policy: %w", err)
		}
		if c.bytes += len(document); c.compiled == nil || c.bytes > maxCachedBytes {
			c.compiled, c.bytes = map[string]*policy.Policy{}, len(document)
		}
		c.compiled[document] = p
	}
	bound := *p
	bound.Bindings = bindings
	return &bound, nil
}
