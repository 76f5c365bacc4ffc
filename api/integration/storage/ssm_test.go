package storage

import (
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"eucad/roles/config"
	"eucad/roles/sim"
	"eucad/scripts/tier"
	"eucad/store"
	"eucad/store/cloud"
)

func put(name, value, more string) string {
	return fmt.Sprintf(`PutParameter {"Name":%q,"Value":%q,"Type":"String"%s}`, name, value, more)
}

func get(name string) string { return fmt.Sprintf(`GetParameter {"Name":%q}`, name) }

const overwrite = `,"Overwrite":true`

func TestParameterPatternsAreJavas(t *testing.T) {
	t.Parallel()
	s := newSSMSite(t)
	for _, tt := range [][3]string{
		{`^.{1,1024}$`, "acd", "Version"}, {`\p{Alnum}+`, "acd", "Version"}, {`[a-z&&[^b]]+`, "acd", "Version"},
		{`(?!x).*`, `{"a":{"b":{}}}`, "Version"}, {`^[a-z]{1,1000}\w*$`, strings.Repeat("a", 4000), "Version"},
		{`[a-z&&[^b]]+`, "abc", fault("ParameterPatternMismatchException")},
		{`(?=a)(a|aa|\1)+\1[bc]`, strings.Repeat("a", 100) + "!b", fault("InvalidAllowedPatternException")},
	} {
		s.expect(s.alice, put("p", tt[1], overwrite+fmt.Sprintf(`,"AllowedPattern":%q`, tt[0])), tt[2])
	}
}

func TestVersionsAndLabels(t *testing.T) {
	t.Parallel()
	s := newSSMSite(t)
	a := s.alice
	s.expect(a, put("db", "one", `,"Description":"kept","AllowedPattern":"[a-z]|[a-z]+"`),
		`{"Tier":"Standard","Version":1}`)
	s.expect(a, put("/db", "two", ""), fault("ParameterAlreadyExists"))
	s.expect(a, put("db", "two2", overwrite), fault("ParameterPatternMismatchException"))
	s.expect(a, `PutParameter {"Name":" /db ","Value":"two","Overwrite":true}`, `"Version":2`)
	s.expect(a, get("db"), `"ARN":"arn:aws:ssm:eucad-1:ME:parameter/db","DataType":"text","LastModifiedDate":`,
		`"Name":"db","Type":"String","Value":"two","Version":2}`)
	s.expect(a, get("/db"), `"Name":"/db"`, `"Value":"two"`)
	s.expect(a, get("db:1"), `"Value":"one"`, `"Selector":":1"`)
	s.expect(a, get("arn:aws:ssm:eucad-1:ME:parameter/db:1"), `"Value":"one"`)
	s.expect(a, get("arn:aws:ssm:elsewhere:ME:parameter/db"), fault("ParameterNotFound"))
	for _, selector := range []string{"0", "3", "-1", "none"} {
		s.expect(a, get("db:"+selector), fault("ParameterVersionNotFound"))
	}

	s.expect(a, `LabelParameterVersion {"Name":"db","Labels":["live","1st","AWSx","a b","-1"]}`,
		`{"InvalidLabels":["1st","AWSx","a b","-1"],"ParameterVersion":2}`)
	s.expect(a, `LabelParameterVersion {"Name":"db","ParameterVersion":1,"Labels":["live","old"]}`, `"InvalidLabels":[]`)
	s.expect(a, get("db:live"), `"Value":"one"`)
	s.expect(a, `LabelParameterVersion {"Name":"db","ParameterVersion":1,"Labels":["a","b","c","d","e","f","g","h","i"]}`,
		fault("ParameterVersionLabelLimitExceeded"))
	s.expect(a, `LabelParameterVersion {"Name":"db","ParameterVersion":9,"Labels":["a"]}`,
		fault("ParameterVersionNotFound"))
	s.expect(a, `UnlabelParameterVersion {"Name":"db","ParameterVersion":1,"Labels":["old","a"]}`,
		`{"InvalidLabels":["a"],"RemovedLabels":["old"]}`)
	s.expect(a, `GetParameterHistory {"Name":"db"}`, `"Value":"one"`, `"Labels":["live"]`, `"Policies":[]`,
		`},{"AllowedPattern":"[a-z]|[a-z]+","DataType":"text","Description":"kept","Labels":[]`, `"Value":"two"`)

	for range 98 {
		s.expect(a, put("db", "more", overwrite), `"Version"`)
	}
	s.expect(a, put("db", "more", overwrite), fault("ParameterMaxVersionLimitExceeded"))
	s.expect(a, `LabelParameterVersion {"Name":"db","ParameterVersion":2,"Labels":["live"]}`, `"ParameterVersion":2`)
	s.expect(a, put("db", "5", overwrite+`,"AllowedPattern":""`), `"Version":101`)
	s.expect(a, get("db:1"), fault("ParameterVersionNotFound"))
	if got := s.names(a, `GetParameterHistory {"Name":"db","MaxResults":30}`); strings.Count(got, "db") != 100 {
		t.Errorf("the history has %d versions, want 100", strings.Count(got, "db"))
	}
	s.checkStore()

	s.expect(a, `GetParameters {"Names":["db:live","gone","db:live","db:7000"]}`, `"Value":"two"`,
		`"InvalidParameters":["db:7000","gone"]`, "!},{")
	s.expect(a, `DeleteParameters {"Names":["db","gone"]}`, `{"DeletedParameters":["db"],"InvalidParameters":["gone"]}`)
	s.expect(a, `DeleteParameter {"Name":"db"}`, fault("ParameterNotFound"))
	s.expect(a, put("db", "new", ""), `"Version":1`)
	if got := s.names(a, `GetParameterHistory {"Name":"db"}`); got != "db" {
		t.Errorf("a new parameter has the history %q", got)
	}
}

func TestBadRequests(t *testing.T) {
	t.Parallel()
	s := newSSMSite(t)
	large := strings.Repeat("x", 4097)
	s.expect(s.alice, put("big", large, `,"Tier":"Intelligent-Tiering"`), `"Tier":"Advanced"`)
	s.expect(s.alice, put("big", "x", overwrite), `"Tier":"Advanced"`)
	s.expect(s.alice, put(strings.Repeat("/a", 15), large[1:], `,"Policies":"[]"`), `"Tier":"Standard"`)
	describe := func(filter string) string { return `DescribeParameters {"ParameterFilters":[` + filter + `]}` }
	for code, requests := range map[string][]string{
		"ValidationException": {
			put("", "v", ""), put("a b", "v", ""), put("a/b", "v", ""), put("/a//b", "v", ""), put("/a/", "v", ""),
			put("a:1", "v", ""), put("SSMx", "v", ""), put("awsx", "v", ""), put("/ssm/x", "v", ""),
			put(strings.Repeat("n", 1000), "v", ""), put("n", "", ""), put("n", large, ""), put("n", "{{ssm:x}}", ""),
			put("n", "a {{name}}", ""),
			put("n", large+large, `,"Tier":"Advanced"`), put("big", "v", overwrite+`,"Tier":"Standard"`),
			put("n", "v", `,"Tier":"Gold"`), put("n", "v", `,"DataType":"number"`), put("n", "v", `,"KeyId":"alias/aws/ssm"`),
			put("n", "v", overwrite+`,"Tags":[{"Key":"k","Value":"v"}]`),
			put("n", "v", `,"Tags":[{"Key":"aws:k","Value":""}]`), put("n", "v", `,"Tags":[{"Key":"k"}]`),
			put("n", "v", `,"Tags":[{"Key":"k","Value":"<"}]`), put("n", "v", `,"Description":"`+large+`"`),
			put("n", "v", `,"DataType":"aws:ec2:image"`), put("n", "ami-12345678", `,"DataType":"aws:ec2:image"`),
			`PutParameter {"Name":"n","Value":"v"}`, `PutParameter {"Name":"n","Value":"v","Type":"string"}`,
			get("big:"), get("big:1:2"), get(""), `GetParameters {"Names":[]}`,
			`GetParameters {"Names":["a","b","c","d","e","f","g","h","i","j","k"]}`,
			`GetParametersByPath {"Path":"a"}`, `GetParametersByPath {"Path":"/","MaxResults":11}`,
			`DescribeParameters {"MaxResults":0}`, `UnlabelParameterVersion {"Name":"big","Labels":["a"]}`,
			`DescribeParameters {"Filters":[{"Key":"Name","Values":["a"]}],"ParameterFilters":[{"Key":"tag:a"}]}`,
		},
		"AccessDeniedException":                {put("/aws/service/x", "v", ""), `DeleteParameter {"Name":"/aws/service/x"}`},
		"HierarchyLevelLimitExceededException": {put(strings.Repeat("/a", 16), "v", "")},
		"InvalidAllowedPatternException":       {put("n", "v", `,"AllowedPattern":"("`)},
		"InvalidPolicyTypeException":           {put("n", "v", `,"Policies":"[{\"Type\":\"Expiration\"}]"`)},
		"InvalidKeyId":                         {`PutParameter {"Name":"n","Value":"v","Type":"SecureString","KeyId":"k"}`},
		"InvalidNextToken":                     {`DescribeParameters {"NextToken":"x"}`},
		"InvalidResourceType":                  {`ListTagsForResource {"ResourceType":"OpsItem","ResourceId":"big"}`},
		"InvalidResourceId":                    {`ListTagsForResource {"ResourceType":"Parameter","ResourceId":"n"}`},
		"InvalidFilterOption":                  {describe(`{"Key":"Type","Option":"Contains","Values":["S"]}`)},
		"InvalidFilterValue": {describe(`{"Key":"Name"}`), describe(`{"Key":"Type","Values":["S"]}`),
			describe(`{"Key":"Path","Values":["a"]}`)},
		"InvalidFilterKey": {describe(`{"Key":"Label","Values":["a"]}`), describe(`{"Key":"tag:a"},{"Key":"tag:a"}`),
			`GetParametersByPath {"Path":"/","ParameterFilters":[{"Key":"Name","Values":["a"]}]}`},
		"ParameterNotFound":         {get("n")}, // none of the others created it
		"UnknownOperationException": {`CreateActivation {}`},
	} {
		for _, request := range requests {
			s.expect(s.alice, request, fault(code))
		}
	}
}

func TestPathsFiltersAndTags(t *testing.T) {
	t.Parallel()
	s := newSSMSite(t)
	a := s.alice
	for _, name := range []string{"top", "/app", "/app/a", "/app/a-b", "/app/a/deep", "/app2/x"} {
		s.expect(a, put(name, "first", `,"Tags":[{"Key":"name","Value":"`+name+`"}]`), `"Version":1`)
	}
	s.expect(a, `PutParameter {"Name":"/app/list","Value":"a,b","Type":"StringList","Tier":"Advanced"}`, `"Version":1`)
	s.expect(a, `LabelParameterVersion {"Name":"/app/a","Labels":["live"]}`, `"ParameterVersion":1`)
	s.expect(a, put("/app/a", "second", overwrite), `"Version":2`)
	s.expect(s.bob, put("/app/bobs", "v", ""), `"Version":1`)
	s.publish("/aws/service/debian/latest", "ami-12345678")

	const tagged = `{"ResourceType":"Parameter","ResourceId":"/top"`
	s.expect(a, `AddTagsToResource `+tagged+`,"Tags":[{"Key":"env","Value":"prod"},{"Key":"x","Value":""}]}`, "{}")
	s.expect(a, `RemoveTagsFromResource `+tagged+`,"TagKeys":["name","absent"]}`, "{}")
	s.expect(a, `AddTagsToResource `+tagged+`,"Tags":[`+tags(49)+`]}`, fault("TooManyTagsError"))
	s.expect(a, `ListTagsForResource `+tagged+`}`, `{"TagList":[{"Key":"env","Value":"prod"},{"Key":"x","Value":""}]}`)
	s.expect(s.bob, `ListTagsForResource `+tagged+`}`, fault("InvalidResourceId"))

	byPath := func(members string) string { return `GetParametersByPath {"MaxResults":2,"Path":` + members + `}` }
	describe := func(filter string) string {
		return `DescribeParameters {"MaxResults":1,"ParameterFilters":[` + filter + `]}`
	}
	for request, want := range map[string]string{
		byPath(`"/"`):                             "/app top",
		byPath(`"/app"`):                          "/app/a /app/a-b /app/list",
		byPath(`"/app/","Recursive":true`):        "/app/a /app/a-b /app/a/deep /app/list",
		byPath(`"/aws/service","Recursive":true`): "/aws/service/debian/latest",
		byPath(`"/none"`):                         "",
		byPath(`"/app","ParameterFilters":[{"Key":"Type","Values":["StringList"]}]`): "/app/list",

		describe(``): "/app /app/a /app/a-b /app/a/deep /app/list /app2/x top",
		describe(`{"Key":"Name","Values":["top","/app/a"]}`):                        "/app/a top",
		describe(`{"Key":"Name","Option":"BeginsWith","Values":["/app/a"]}`):        "/app/a /app/a-b /app/a/deep",
		describe(`{"Key":"Name","Option":"BeginsWith","Values":["/aws/service/"]}`): "/aws/service/debian/latest",
		describe(`{"Key":"Name","Option":"Contains","Values":["ee"]}`):              "/app/a/deep",
		describe(`{"Key":"Path","Values":["/app/a","/app2"]}`):                      "/app/a/deep /app2/x",
		describe(`{"Key":"Tier","Values":["Advanced"]}`):                            "/app/list",
		describe(`{"Key":"tag:env"}`):                                               "top",
		describe(`{"Key":"tag:name","Values":["/app"]},{"Key":"tag:env"}`):          "",
		`DescribeParameters {"Filters":[{"Key":"Name","Values":["/app2"]}]}`:        "/app2/x",
		`DescribeParameters {"Shared":true}`:                                        "",
	} {
		if got := s.names(a, request); got != want {
			t.Errorf("%s: %q, want %q", request, got, want)
		}
	}
	s.expect(a, byPath(`"/app","ParameterFilters":[{"Key":"Label","Values":["live"]}]`), `"Value":"first"`, "!},{")
	s.expect(s.bob, get("/app/a"), fault("ParameterNotFound"))
	s.expect(s.bob, get("arn:aws:ssm:eucad-1:"+a+":parameter/app/bobs"), fault("ParameterNotFound"))
	s.expect(s.bob, get("/aws/service/debian/latest"), `"Value":"ami-12345678"`,
		`"ARN":"arn:aws:ssm:eucad-1::parameter/aws/service/debian/latest"`)
	s.expect(s.bob, `AddTagsToResource {"ResourceType":"Parameter","ResourceId":"/aws/service/debian/latest","Tags":[]}`,
		fault("InvalidResourceId"))
	s.expect(s.bob, `DeleteParameters {"Names":["/aws/service/debian/latest"]}`, `"DeletedParameters":[]`)
}

func tags(n int) string {
	var all []string
	for i := range n {
		all = append(all, fmt.Sprintf(`{"Key":"k%d","Value":"v"}`, i))
	}
	return strings.Join(all, ",")
}

func TestSecureStringNeverReachesTheDiskInPlainText(t *testing.T) {
	t.Parallel()
	s := newSSMSite(t)
	const secret = "correct-horse-battery"
	for _, n := range []string{"1", "2"} {
		s.expect(s.alice, `PutParameter {"Name":"/pw","Type":"SecureString","Overwrite":true,"Value":"`+secret+n+`"}`,
			`"Version":`+n)
	}
	s.expect(s.alice, put("/pw", secret, ""), fault("ParameterAlreadyExists"))
	s.check(s.Stop())
	s.check(s.Start(t.Context()))
	for request, want := range map[string]string{
		`GetParameter {"Name":"/pw:1"`: secret + "1", `GetParameters {"Names":["/pw"]`: secret + "2",
		`GetParametersByPath {"Path":"/"`: secret + "2", `GetParameterHistory {"Name":"/pw"`: secret + "1",
	} {
		s.expect(s.alice, request+`}`, `"Type":"SecureString"`, "!"+secret)
		s.expect(s.alice, request+`,"WithDecryption":true}`, `"Value":"`+want+`"`)
	}
	s.expect(s.alice, `DescribeParameters {}`, `"KeyId":"alias/aws/ssm"`, "!Value")
	s.checkStore()
	s.check(s.Stop())

	var trail []byte
	s.check(filepath.WalkDir(s.dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		content, err := os.ReadFile(path)
		if bytes.Contains(content, []byte(secret)) {
			t.Errorf("%s contains the secret", path)
		}
		if strings.HasSuffix(path, ".jsonl") {
			trail = append(trail, content...)
		}
		return err
	}))
	s.contains("the audit trail", string(trail), []string{`"PutParameter"`, `{"Name":"/pw:1"}`,
		`"arn:aws:ssm:eucad-1:` + s.alice + `:parameter/pw"`})
}

func TestSSMQuotas(t *testing.T) {
	t.Parallel()
	s := newSSMSite(t)
	s.check(s.Write(t.Context(), func(ctx context.Context, tx store.Tx) error {
		a, _, err := store.Accounts.Find(ctx, tx, s.alice)
		if err == nil {
			err = a.Limits.ChangeAmong(tx.Quotas(), "parameters=1", "advanced-parameters=1", "parameter-bytes=5000")
		}
		if err != nil {
			return err
		}
		return store.Accounts.Put(ctx, tx, a)
	}))
	const advanced = `,"Tier":"Advanced"`
	full := fault("ParameterLimitExceeded")
	s.expect(s.alice, put("a", "v", ""), `"Version":1`)
	s.expect(s.alice, put("b", "v", ""), full)
	s.expect(s.alice, put("a", "v", overwrite+advanced), `"Version":2`)
	s.expect(s.alice, put("b", "v", advanced), full)
	large := strings.Repeat("x", 3000)
	s.expect(s.alice, put("a", large, overwrite), `"Version":3`)
	s.expect(s.alice, put("a", "v", overwrite), `"Version":4`)
	s.expect(s.alice, put("b", large, ""), full, "parameter-bytes")
	s.expect(s.alice, `DeleteParameter {"Name":"a"}`, "{}")
	s.expect(s.alice, put("b", large, ""), `"Version":1`)
}

func TestSSMBoto3(t *testing.T) {
	t.Parallel()
	const python = "/usr/bin/python3"
	if exec.Command(python, "-c", "import importlib.util as u; exit(not u.find_spec('boto3'))").Run() != nil {
		tier.Missing(t, "no boto3: install python3-boto3 to run this")
	}
	s := newSSMSite(t)
	srv := httptest.NewServer(s.API())
	defer srv.Close()
	key, err := s.Key(t.Context(), s.alice)
	s.check(err)
	cmd := exec.CommandContext(t.Context(), python, "testdata/ssm.py", srv.URL)
	cmd.Env = []string{"HOME=" + t.TempDir(), "AWS_EC2_METADATA_DISABLED=true", "AWS_DEFAULT_REGION=eucad-1",
		"AWS_ACCESS_KEY_ID=" + key.ID, "AWS_SECRET_ACCESS_KEY=" + key.Secret}
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

func TestImageAliases(t *testing.T) {
	t.Parallel()
	s := newSSMSite(t)
	var ami [2]string
	for i := range ami {
		m, _, err := s.AddImage(t.Context(), s.alice, fmt.Sprint("image-", i), 1)
		s.check(err)
		ami[i] = m.ID
	}
	_, err := s.AddHosts(t.Context(), sim.HostOptions{Node: sim.Node("node", "test-1a",
		cloud.Capacity{CPUs: 16, MemoryMiB: 16 << 10, DiskGiB: 100}, config.Default().Overcommit)})
	s.check(err)
	const (
		image    = `,"DataType":"aws:ec2:image"`
		run      = "RunInstances&MinCount=1&MaxCount=1&"
		create   = "CreateLaunchTemplate&LaunchTemplateName=web&LaunchTemplateData.ImageId=resolve:ssm:"
		describe = "DescribeLaunchTemplateVersions&LaunchTemplateName=web"
	)
	s.expect(s.alice, put("/golden", ami[0], image), `"Version":1`)
	s.expect(s.alice, put("/golden", "ami-12345678", overwrite), "does not exist")
	s.ec2(s.alice, create+"/missing", "<Code>SsmInvalidParameter<")
	s.ec2(s.alice, create+"/golden", "<launchTemplateId>")
	s.expect(s.alice, put("/golden", ami[1], overwrite), `"Version":2`)

	s.ec2(s.alice, run+"ImageId=resolve:ssm:/golden:1", "<imageId>"+ami[0])
	s.ec2(s.alice, run+"LaunchTemplate.LaunchTemplateName=web", "<imageId>"+ami[1])
	s.ec2(s.alice, describe, "<imageId>resolve:ssm:/golden<")
	s.ec2(s.alice, describe+"&ResolveAlias=true", "<imageId>"+ami[1])

	s.expect(s.alice, put("/text", "not-an-image", ""), `"Version":1`)
	s.expect(s.alice, `PutParameter {"Name":"/secret","Type":"SecureString","Value":"`+ami[0]+`"}`, `"Version":1`)
	for _, name := range []string{"/golden:3", "/text", "/secret", ""} {
		s.ec2(s.alice, run+"ImageId=resolve:ssm:"+name, "<Code>SsmInvalidParameter<")
	}
	s.ec2(s.bob, run+"ImageId=resolve:ssm:/golden", "<Code>SsmInvalidParameter<")
}
