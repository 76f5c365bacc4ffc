package policy

import (
	"strings"
	"testing"
)

// testContext has the keys of a request. Those that start with "unknown" cannot be determined.
var testContext = map[string][]string{
	"name": {"Alice"}, "star": {"*"}, "number": {"1.2"}, "time": {"2026-03-01T12:00:00Z"}, "yes": {"true"},
	"ip": {"192.0.2.7"}, "ip6": {"2001:db8::1"}, "arn": {"arn:aws:s3:::logs:x"}, "binary": {"AQID"},
	"tags": {"a", "b"}, "long": {strings.Repeat("x", maxSubstituted+1)},
}

func testRequest() *Request {
	return &Request{Account: "111111111111", Action: "s3:GetObject", Resource: "arn:aws:s3:::b/Alice/é",
		Context: func(key string) ([]string, bool) { return testContext[key], !strings.HasPrefix(key, "unknown") }}
}

func document(statements ...string) string {
	return `{"Version": "2012-10-17", "Statement": [{` + strings.Join(statements, "},\n{") + `}]}`
}

func mustParse(t *testing.T, text string) *Policy {
	t.Helper()
	p, err := Parse(text)
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return p
}

func TestOperators(t *testing.T) {
	t.Parallel()
	holds := func(operator, key, values string) bool {
		return mustParse(t, document(`"Effect": "Allow", "Action": "*", "Condition": {"`+operator+`": {"`+key+`": `+
			values+`}}`)).Evaluate(testRequest()) == Allow
	}
	tested := map[string]bool{"Null": true}
	for _, tt := range []struct{ operator, negation, key, matching, other string }{
		{"StringEquals", "StringNotEquals", "name", `["Bob", "Alice"]`, `["alice", "A*"]`},
		{"StringEquals", "StringNotEquals", "name", `"${name}"`, `"${absent}"`},
		{"StringEqualsIgnoreCase", "StringNotEqualsIgnoreCase", "name", `"ALICE"`, `"Bob"`},
		{"StringLike", "StringNotLike", "name", `"A?i*"`, `["a*", "${star}", "Alice?"]`},
		{"StringLike", "StringNotLike", "star", `"${*}"`, `"${?}"`},
		{"StringLike", "StringNotLike", "name", `"${absent, 'Al'}*"`, `"${name, 'Al'}?"`},
		{"NumericEquals", "NumericNotEquals", "number", `1.20`, `"1.3"`},
		{"NumericLessThan", "", "number", `10`, `1.2`},
		{"NumericLessThanEquals", "", "number", `"1.2"`, `1.1`},
		{"NumericGreaterThan", "", "number", `1.1`, `1.2`},
		{"NumericGreaterThanEquals", "", "number", `1.2`, `1.3`},
		{"DateEquals", "DateNotEquals", "time", `"2026-03-01T13:00:00+01:00"`, `"2026-03-01"`},
		{"DateLessThan", "", "time", `"2026-03-02"`, `"2026-03-01T12:00Z"`},
		{"DateLessThanEquals", "", "time", `1772366400`, `1772366399`},
		{"DateGreaterThan", "", "time", `"2026"`, `"2026-03-01T12:00:00Z"`},
		{"DateGreaterThanEquals", "", "time", `"2026-03-01T12:00:00Z"`, `"2026-04"`},
		{"Bool", "", "yes", `true`, `"false"`},
		{"BinaryEquals", "", "binary", `"AQID"`, `"AQIE"`},
		{"IpAddress", "NotIpAddress", "ip", `["10.0.0.0/8", "192.0.2.7"]`, `["192.0.3.0/24", "::/0"]`},
		{"IpAddress", "NotIpAddress", "ip6", `"2001:db8::/32"`, `"0.0.0.0/0"`},
		{"ArnLike", "ArnNotLike", "arn", `"arn:aws:*:*:*:log*"`, `["arn:*:logs:x", "arn:aws:s3:::LOGS:x"]`},
		{"ArnEquals", "ArnNotEquals", "arn", `"arn:aws:s3:::logs:x"`, `"arn:aws:s3:::logs"`},
	} {
		for operator, negated := range map[string]bool{tt.operator: false, tt.negation: true} {
			if operator == "" {
				continue
			}
			tested[operator] = true
			for form, ifAbsent := range map[string]bool{
				operator: negated, operator + "IfExists": true, forAll + operator: true, forAny + operator: false,
				forAny + operator + "IfExists": true,
			} {
				got := [3]bool{holds(form, tt.key, tt.matching), holds(form, tt.key, tt.other), holds(form, "absent", tt.other)}
				if want := [3]bool{!negated, negated, ifAbsent}; got != want {
					t.Errorf("%s on %s with %s, with %s, absent = %v, want %v", form, tt.key, tt.matching, tt.other, got, want)
				}
			}
		}
	}
	for name := range operators {
		if !tested[name] {
			t.Errorf("%s has no test", name)
		}
	}
	for _, tt := range []struct {
		operator, key, values string
		want                  bool
	}{
		{"Null", "absent", `true`, true}, {"Null", "absent", `false`, false},
		{"Null", "name", `"true"`, false}, {"Null", "name", `"false"`, true},
		{forAll + "StringEquals", "tags", `["a", "b", "c"]`, true}, {forAll + "StringEquals", "tags", `"a"`, false},
		{forAny + "StringEquals", "tags", `"b"`, true}, {forAny + "StringEquals", "tags", `"c"`, false},
		{forAll + "StringNotEquals", "tags", `"a"`, false}, {forAll + "StringNotEquals", "tags", `"c"`, true},
		{forAny + "StringNotEquals", "tags", `"a"`, true}, {forAny + "StringNotEquals", "tags", `["a", "b"]`, false},
	} {
		if got := holds(tt.operator, tt.key, tt.values); got != tt.want {
			t.Errorf("%s on %s with %s = %v, want %v", tt.operator, tt.key, tt.values, got, tt.want)
		}
	}
}

func TestEvaluate(t *testing.T) {
	t.Parallel()
	const allow, deny = `"Effect": "Allow", "Action": "*", `, `"Effect": "Deny", "Action": "*", `
	for _, tt := range []struct {
		statement                   string
		account, anonymous, service Decision
	}{
		{allow + `"Principal": "*"`, Allow, Allow, Allow},
		{allow + `"Principal": {"AWS": "arn:aws:iam::111111111111:root"}`, Allow, NoMatch, NoMatch},
		{allow + `"Principal": {"CanonicalUser": "111111111111"}`, Allow, NoMatch, NoMatch},
		{allow + `"Principal": {"AWS": "arn:aws:iam::111111111111:user/u"}`, NoMatch, NoMatch, NoMatch},
		{allow + `"Principal": {"Service": "logging.s3.amazonaws.com"}`, NoMatch, NoMatch, Allow},
		{deny + `"NotPrincipal": {"AWS": "111111111111"}`, NoMatch, Deny, Deny},
		{deny + `"NotPrincipal": {"Service": "logging.s3.amazonaws.com"}`, Deny, Deny, NoMatch},
		{`"Effect": "Allow", "Action": "S3:get*"`, Allow, Allow, Allow},
		{`"Effect": "Deny", "NotAction": "s3:GetObject"`, NoMatch, NoMatch, NoMatch},
		{`"Effect": "Deny", "NotAction": "s3:Put*"`, Deny, Deny, Deny},
		{allow + `"Resource": "arn:aws:s3:::b/${name}/?"`, Allow, Allow, Allow},
		{allow + `"Resource": "arn:aws:s3:::b/${star}"`, NoMatch, NoMatch, NoMatch},
		{allow + `"Resource": "arn:aws:s3:::b/${absent}*"`, NoMatch, NoMatch, NoMatch},
		{deny + `"NotResource": "arn:aws:s3:::b/Alice/*"`, NoMatch, NoMatch, NoMatch},
		{deny + `"NotResource": "arn:aws:s3:::b/${absent}*"`, Deny, Deny, Deny},
		{allow + `"Resource": "*"}, {` + deny + `"Principal": {"AWS": "111111111111"}`, Deny, Allow, Allow},
		{allow + `"Condition": {"Bool": {"yes": true}, "StringEquals": {"name": "Bob"}}`, NoMatch, NoMatch, NoMatch},

		// What cannot be determined never grants access.
		{allow + `"Condition": {"StringNotEquals": {"unknown": "x"}}`, NoMatch, NoMatch, NoMatch},
		{deny + `"Condition": {"StringEquals": {"unknown": "x"}}`, Deny, Deny, Deny},
		{allow + `"NotResource": "${long}"`, NoMatch, NoMatch, NoMatch},
		{deny + `"Resource": "${unknown}"`, Deny, Deny, Deny},
	} {
		p, r := mustParse(t, document(tt.statement)), testRequest()
		got := [3]Decision{p.Evaluate(r)}
		r.Account = ""
		got[1] = p.Evaluate(r)
		r.Service = "logging.s3.amazonaws.com"
		got[2] = p.Evaluate(r)
		if want := [3]Decision{tt.account, tt.anonymous, tt.service}; got != want {
			t.Errorf("%s = %v, want %v", tt.statement, got, want)
		}
	}
}

func TestPublic(t *testing.T) {
	t.Parallel()
	const everyone = `"Principal": "*", "Condition": `
	for statement, want := range map[string]bool{
		`"Principal": "*"`: true,
		`"Principal": {"AWS": ["111111111111", "*"]}`:      true,
		`"Principal": {"Federated": "graph.facebook.com"}`: true,
		`"NotPrincipal": {"AWS": "111111111111"}`:          true,
		`"Principal": {"AWS": "111111111111"}`:             false,
		`"Principal": {"Service": "s3.amazonaws.com"}`:     false,

		everyone + `{"IpAddress": {"aws:SourceIp": "0.0.0.0/0"}}`:                    true,
		everyone + `{"IpAddress": {"aws:SourceIp": ["10.0.0.0/8", "8.0.0.0/7"]}}`:    true,
		everyone + `{"IpAddress": {"aws:SourceIp": "2001:db8::/31"}}`:                true,
		everyone + `{"IpAddress": {"aws:sourceip": ["8.0.0.0/8", "2001:db8::/32"]}}`: false,
		everyone + `{"IpAddressIfExists": {"aws:SourceIp": "10.0.0.0/8"}}`:           true,
		everyone + `{"NotIpAddress": {"aws:SourceIp": "10.0.0.0/8"}}`:                true,
		everyone + `{"IpAddress": {"aws:VpcSourceIp": "10.0.0.0/8"}}`:                true,
		everyone + `{"StringEquals": {"aws:SourceVpc": "vpc-1"}}`:                    false,
		everyone + `{"StringLike": {"aws:SourceVpc": "vpc-*"}}`:                      true,
		everyone + `{"StringEquals": {"aws:SourceVpc": "${aws:SourceVpc}"}}`:         true,
		everyone + `{"StringNotEquals": {"aws:SourceVpce": "vpce-1"}}`:               true,
		everyone + `{"ForAllValues:StringEquals": {"aws:SourceVpce": "vpce-1"}}`:     true,
		everyone + `{"StringEquals": {"aws:PrincipalOrgID": "o-1"}}`:                 false,
		everyone + `{"StringEquals": {"aws:PrincipalAccount": "111111111111"}}`:      false,
		everyone + `{"StringEquals": {"aws:PrincipalAccount": "anonymous"}}`:         true,
		everyone + `{"StringEquals": {"aws:userid": "anonymous"}}`:                   true,
		everyone + `{"StringLike": {"aws:userid": "AROAX:*"}}`:                       true,
		everyone + `{"ArnEquals": {"aws:SourceArn": "arn:aws:s3:::b"}}`:              false,
		everyone + `{"StringEquals": {"aws:Referer": "secret"}}`:                     true,
		everyone + `{"Bool": {"aws:SecureTransport": true}}`:                         true,

		everyone + `{"ArnLike": {"s3:DataAccessPointArn": "arn:aws:s3:r:111111111111:accesspoint/*"}}`: false,
		everyone + `{"ArnLike": {"s3:DataAccessPointArn": "arn:aws:s3:r:*:accesspoint/a"}}`:            true,
	} {
		if got := mustParse(t, document(`"Effect": "Allow", "Action": "*", `+statement)).Public(); got != want {
			t.Errorf("%s: public = %v, want %v", statement, got, want)
		}
		if mustParse(t, document(`"Effect": "Deny", "Action": "*", `+statement)).Public() {
			t.Errorf("denying %s is public", statement)
		}
	}
}

func TestParseErrors(t *testing.T) {
	t.Parallel()
	const valid = `"Effect": "Allow", "Action": "*"`
	for text, want := range map[string]string{
		document(valid, valid+","):                          "line 2, column 34: extra or trailing comma",
		document(valid) + " {}":                             "unexpected text after",
		document(valid, valid+`, "Effect": "Deny"`):         `"Effect" appears twice`,
		document(valid, valid+`, "Resources": "*"`):         `unknown field "Resources" (statement 2, line 2)`,
		document(`"Effect": 1`):                             "Effect cannot be a JSON number",
		document(`"Effect": "allow"`):                       "Invalid effect: allow",
		document(`"Effect": "Deny", "Action": []`):          "Missing required field Action",
		document(valid + `, "NotAction": "*"`):              "Not form",
		document(valid + `, "Principal": "me"`):             `a principal is "*" or an object`,
		document(valid + `, "Principal": {}`):               "cannot be empty",
		document(valid + `, "Principal": {"Service": "*"}`): "is not a service",
		document(valid + `, "Resource": "${a"`):             "Invalid policy variable",

		document(valid + `, "Condition": {"StringEqual": {"k": "v"}}`):       "Invalid Condition type: StringEqual",
		document(valid + `, "Condition": {"NullIfExists": {"k": true}}`):     "Invalid Condition type",
		document(valid + `, "Condition": {"StringEquals": {"k": []}}`):       "needs one or more",
		document(valid + `, "Condition": {"StringEquals": {"k": {"a": 1}}}`): "needs one or more",
		document(valid + `, "Condition": {"IpAddress": {"k": "1.2.3/8"}}`):   "Invalid value",
		document(valid + `, "Condition": {"NumericEquals": {"k": "1,2"}}`):   "Invalid value",
		document(valid + `, "Condition": {"DateEquals": {"k": "today"}}`):    "Invalid value",
		document(valid + `, "Condition": {"Bool": {"k": "no"}}`):             "Invalid value",

		`{"Statement": {` + valid + `, "Resource": "${a}"}}`:      "variables require",
		`{"Version": "2024-01-01", "Statement": {` + valid + `}}`: "valid version string",
		`{"Statement": []}`:  "Missing required field Statement",
		`{"Statements": []}`: `unknown field "Statements"`,
	} {
		if _, err := Parse(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s\n= %v, want %s", text, err, want)
		}
	}
}

func TestLoadAcceptsWhatEarlierReleasesStored(t *testing.T) {
	t.Parallel()
	load := func(statement string) *Policy {
		p, err := Load(document(statement))
		if err != nil {
			t.Fatalf("%s: %v", statement, err)
		}
		return p
	}
	for statement, want := range map[string]Decision{
		`"effect": "Deny", "action": "s3:GetObject", "Action": "s3:Misspelt"`: Deny,
		`"Effect": "Deny", "NotPrincipal": {}`:                                Deny,
		`"Effect": "Allow", "Condition": {"StringEquals": {"name": []}}`:      NoMatch,
		`"Effect": "Deny", "Condition": {"Unheard": {"name": "x"}}`:           Deny,
	} {
		if got := load(statement).Evaluate(testRequest()); got != want {
			t.Errorf("%s = %v, want %v", statement, got, want)
		}
	}
}

// FuzzParse checks that a valid policy means the same when it is loaded again, and that one
// that is not public allows nothing to an anonymous caller of whom nothing is known.
func FuzzParse(f *testing.F) {
	f.Add(document(`"Effect": "Allow", "Principal": "*", "Action": "s3:Get*", "Resource": "arn:aws:s3:::b/${name}/*"`))
	f.Add(document(`"Effect": "Deny", "NotPrincipal": {"Service": ["a.amazonaws.com"]}, "NotAction": ["x"], ` +
		`"Condition": {"ForAnyValue:ArnNotLikeIfExists": {"arn": ["arn:*:${a, 'b'}", 1]}}`))
	f.Add(document(`"Effect": "Allow", "Action": "*", "Condition": {"IpAddress": {"aws:SourceIp": "10.0.0.0/8"}}`))
	f.Fuzz(func(t *testing.T, text string) {
		loaded, loadErr := Load(text)
		if loadErr == nil && !loaded.Public() {
			r := testRequest()
			if r.Account = ""; loaded.Evaluate(r) == Allow {
				t.Error("a policy that is not public allows an anonymous request")
			}
		}
		parsed, err := Parse(text)
		if err == nil && (loadErr != nil || parsed.Evaluate(testRequest()) != loaded.Evaluate(testRequest())) {
			t.Errorf("the stored policy differs from the accepted one: %v", loadErr)
		}
	})
}
