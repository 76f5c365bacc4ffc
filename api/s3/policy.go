package s3

import (
	"cmp"
	"encoding/json"
	"encoding/xml"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"eucad/api/policy"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/object"
)

const maxPolicy = 20 << 10 // bytes, without indentation

// policyBindings is the setting that holds policy.Policy.Bindings, as JSON.
const policyBindings = "policyBindings"

// policyOf returns the policy of b, or nil. It is parsed only when it has changed.
func (c *call) policyOf(b *object.Bucket) *policy.Policy {
	if b.Settings["policy"] == "" {
		return nil
	}
	if c.policyBucket != b {
		p := *object.Parsed(b, "policy", loadPolicy) // the same text can be stored again with other bindings
		p.Bindings = object.Parsed(b, policyBindings, loadBindings)
		c.policyBucket, c.policy = b, &p
	}
	return c.policy
}

func loadPolicy(text string) *policy.Policy {
	p, err := policy.Load(text)
	if err != nil { // it was valid when it was stored; without it, its Deny statements would be lost
		return &policy.Policy{Statements: []policy.Statement{{Effect: "Deny"}}}
	}
	return p
}

// loadBindings never returns nil, so that a policy from before there were users grants nothing to them by name.
func loadBindings(text string) map[string]string {
	bindings := map[string]string{}
	if text != "" {
		_ = json.Unmarshal([]byte(text), &bindings) // bind wrote it
	}
	return bindings
}

// bind returns the stored form of the unique IDs of the users and roles that a new policy names.
func (c *call) bind(p *policy.Policy) (text string, err error) {
	if len(p.NamedIdentities()) == 0 {
		return "", nil
	}
	err = c.s.deps.DB.Read(c.Context(), func(rx store.Rx) error {
		bindings, missing, err := c.s.deps.Directory.Bind(c.Context(), rx, p)
		if missing != "" {
			return cloud.Faultf("MalformedPolicy", "Invalid principal in policy: %s does not exist", cloud.Clip(missing))
		}
		b, _ := json.Marshal(bindings) // strings always marshal
		text = string(b)
		return err
	})
	return text, err
}

// ownerOnly wraps an operation on the policy itself, which no policy can delegate to another account.
func ownerOnly(do func(*call) error) func(*call) error {
	return func(c *call) error {
		if c.who.AccountID != c.bucket.Owner {
			return cloud.Faultf("MethodNotAllowed", "The specified method is not allowed against this resource: only "+
				"the bucket's owner can use its policy.")
		}
		return do(c)
	}
}

var errNoPolicy = cloud.Faultf("NoSuchBucketPolicy", "The bucket policy does not exist")

func (c *call) getPolicy() error {
	text := c.bucket.Settings["policy"]
	if text == "" {
		return errNoPolicy
	}
	var names map[string]string
	if bindings := c.policyOf(c.bucket).Bindings; len(bindings) > 0 {
		if err := c.readStore(func(rx store.Rx) (err error) {
			names, err = c.s.deps.Directory.Renamed(c.Context(), rx, bindings)
			return err
		}); err != nil {
			return err
		}
	}
	text, err := policy.RenamePrincipals(text, names)
	if err != nil {
		return err
	}
	return c.writeAs("application/json", http.StatusOK, []byte(text))
}

func (c *call) putPolicy() error {
	text, err := c.document()
	if err != nil {
		return err
	}
	p, err := parseBucketPolicy(c.name, string(text))
	if err != nil {
		return err
	}
	if c.s.publicAccessOf(c.bucket).BlockPublicPolicy && p.Public() {
		return cloud.Faultf("AccessDenied", "Access Denied: the policy is public, and public policies are blocked by "+
			"the BlockPublicPolicy setting of the bucket or its account.")
	}
	bindings, err := c.bind(p)
	if err != nil {
		return err
	}
	return c.storePolicy(string(text), bindings)
}

func (c *call) deletePolicy() error { return c.storePolicy("", "") }

func (c *call) storePolicy(text, bindings string) error {
	err := c.storeSettings(map[string]string{"policy": text, policyBindings: bindings, currentPolicy: "true"})
	if err != nil {
		return err
	}
	return c.empty(http.StatusNoContent)
}

func (c *call) getPolicyStatus() error {
	if c.bucket.Settings["policy"] == "" {
		return errNoPolicy
	}
	return c.answer(http.StatusOK, struct {
		XMLName  xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ PolicyStatus"`
		IsPublic bool
	}{IsPublic: c.policyOf(c.bucket).Public()})
}

// parseBucketPolicy accepts a policy only if each of its statements can apply to the bucket.
func parseBucketPolicy(bucket, text string) (*policy.Policy, error) {
	malformed := func(format string, args ...any) error { return cloud.Faultf("MalformedPolicy", format, args...) }
	if !strings.HasPrefix(text, "{") {
		found := "the policy is empty"
		if first, _ := utf8.DecodeRuneInString(text); text != "" {
			found = cmp.Or(map[rune]string{'\n': "a line break", '\r': "a line break", ' ': "a space", '\t': "a tab",
				'\uFEFF': "a byte order mark"}[first], strconv.QuoteRune(first))
			found = "the policy begins with " + found
		}
		return nil, malformed("Policies must be valid JSON and the first byte must be '{': line 1, column 1: %s", found)
	}
	size := 0
	for line := range strings.Lines(text) {
		size += len(strings.TrimSpace(line))
	}
	if size > maxPolicy || len(text) > maxSettings {
		return nil, malformed("Normalized policy document exceeds the maximum allowed size of %d bytes", maxPolicy)
	}
	p, err := policy.Parse(text)
	for i := 0; err == nil && i < len(p.Statements); i++ {
		s := &p.Statements[i]
		err = cmp.Or(checkPrincipals(s), checkResources(s, bucket), checkActions(s, bucket), checkKeys(s))
	}
	if err != nil {
		return nil, malformed("%v", err)
	}
	return p, nil
}

// identityARN matches the ARN of a user, a role or a session. A principal cannot have wildcards.
var identityARN = regexp.MustCompile(`^arn:aws:(iam::\d{12}:(user|role)/[^*?]+|` +
	`sts::\d{12}:(assumed-role/[\w+=,.@-]+|federated-user)/[\w+=,.@-]+)$`)

func checkPrincipals(s *policy.Statement) error {
	p := cmp.Or(s.Principal, s.NotPrincipal)
	if p == nil {
		return s.Errorf("Missing required field Principal")
	}
	for _, name := range p.AWS {
		if name != "*" && policy.Account(name) == "" && !identityARN.MatchString(name) {
			return s.Errorf("Invalid principal in policy: %s. Name an account, a user, a role or a session, without wildcards",
				cloud.Clip(name))
		}
	}
	for _, id := range p.CanonicalUser {
		if id == "" || policy.Account(id) != id {
			return s.Errorf("Invalid principal in policy: %s. In this cloud, a canonical user ID is an account ID",
				cloud.Clip(id))
		}
	}
	return nil
}

func checkResources(s *policy.Statement, bucket string) error {
	if s.Resource == nil && s.NotResource == nil {
		return s.Errorf("Missing required field Resource")
	}
	arn := arnPrefix + bucket
	for _, r := range slices.Concat(s.Resource, s.NotResource) {
		if r != arn && r != arn+"*" && (!strings.HasPrefix(r, arn+"/") || r == arn+"/") {
			return s.Errorf("Policy has invalid resource: %s. Use %s or %[2]s/KEY", cloud.Clip(r), arn)
		}
	}
	return nil
}

func checkActions(s *policy.Statement, bucket string) error {
	arn := arnPrefix + bucket
	coversBucket := slices.Contains(s.Resource, arn) || slices.Contains(s.Resource, arn+"*")
	coversObjects := slices.ContainsFunc(s.Resource, func(r string) bool { return r != arn })
	if s.NotResource != nil {
		all := slices.Contains(s.NotResource, arn+"*")
		coversBucket = !all && !slices.Contains(s.NotResource, arn)
		coversObjects = !all && !slices.Contains(s.NotResource, arn+"/*")
	}
	for _, a := range slices.Concat(s.Action, s.NotAction) {
		one := policy.Values{a}
		onBucket := slices.ContainsFunc(bucketActions, one.MatchAction)
		onObjects := slices.ContainsFunc(objectActions, one.MatchAction)
		switch {
		case !onBucket && !onObjects, a != "*" && !strings.HasPrefix(strings.ToLower(a), "s3:"):
			return s.Errorf("Policy has invalid action: %s", cloud.Clip(a))
		case s.Action != nil && !(onBucket && coversBucket) && !(onObjects && coversObjects):
			needs := arn + "/*"
			if !onObjects {
				needs = arn
			}
			return s.Errorf("Action does not apply to any resource(s) in statement: %s needs a resource such as %s",
				cloud.Clip(a), needs)
		}
	}
	return nil
}

func checkKeys(s *policy.Statement) error {
	for _, key := range s.Keys() {
		if conditionKey(key) == nil && bucketKey(key) == nil && !isCallerKey(key) && !isSessionKey(key) {
			return s.Errorf("Policy has an invalid condition key: %s", cloud.Clip(key))
		}
	}
	for _, c := range s.Conditions {
		if slices.Contains(listKeys, strings.ToLower(c.Key)) && s.Action != nil &&
			!slices.ContainsFunc(listActions, s.Action.MatchAction) {
			return s.Errorf("Conditions do not apply to combination of actions and resources in statement: %s is only "+
				"for listing a bucket", c.Key)
		}
	}
	return nil
}
