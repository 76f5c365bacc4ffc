package access

import (
	"encoding/base64"
	"encoding/json"
	"log"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"eucad/api/service/servicetest"
)

func TestOldIAMMarkers(t *testing.T) {
	t.Parallel()
	s := servicetest.New(t)
	from := func(key string) string { return " Marker=" + base64.RawURLEncoding.EncodeToString([]byte("from:"+key)) }
	for _, name := range []string{"a", "B", "c"} {
		do(s.Root, "CreateUser UserName="+name).OK()
	}
	next := do(s.Root, "ListUsers MaxItems=1"+from("b")).OK("<UserName>B<").Field("Marker")
	do(s.Root, "ListUsers MaxItems=1 Marker="+next).OK("<UserName>c<", "<IsTruncated>false")
	do(s.Root, "ListUsers MaxItems=1"+from("b-deleted")).OK("<UserName>c<")
	if got := do(s.Other, "ListUsers"+from("b")).OK().Field("UserName"); got != "" {
		t.Errorf("another account sees the user %s", got)
	}
	for key, want := range map[string]string{"00000001": "s3:PutObject", "-1": "s3:GetObject", "9": ""} {
		r := do(s.Root, "SimulateCustomPolicy ActionNames.member.1=s3:GetObject ActionNames.member.2=s3:PutObject"+from(key),
			"PolicyInputList.member.1", allowEverything)
		if got := r.OK().Field("EvalActionName"); got != want {
			t.Errorf("a simulation from %s starts with %q, want %q", key, got, want)
		}
	}
}

func TestOldQuotaTokens(t *testing.T) {
	t.Parallel()
	s := servicetest.New(t)
	c := s.Root
	c.JSON("servicequotas:ListServices", `{"NextToken": "ebs", "MaxResults": 1}`).OK(`"ec2"`)
	for action, input := range map[string]string{"ListServiceQuotas": `"ServiceCode": "vpc"`,
		"ListAWSDefaultServiceQuotas": `"ServiceCode": "vpc"`, "GetQuotaUtilizationReport": `"ReportId": "current"`} {
		var all, rest struct{ Quotas [2]struct{ QuotaCode string } }
		list := func(members string) []byte { return []byte(c.JSON("servicequotas:"+action, "{"+members+"}").OK().Body) }
		s.Must(json.Unmarshal(list(input), &all))
		s.Must(json.Unmarshal(list(input+`, "NextToken": "`+all.Quotas[0].QuotaCode+`"`), &rest))
		if got, want := rest.Quotas[0].QuotaCode, all.Quotas[1].QuotaCode; got != want {
			t.Errorf("%s continues with %s, want %s", action, got, want)
		}
	}
}

// It is not parallel, because it redirects the process's log.
func TestIgnoredParametersWarnOnce(t *testing.T) {
	c := servicetest.New(t).Root
	file, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	defer log.SetOutput(log.Writer())
	defer slog.SetDefault(slog.Default())
	slog.SetDefault(slog.New(slog.NewTextHandler(file, nil)))
	for range 2 {
		c.JSON("servicequotas:GetServiceQuota", `{"ServiceCode": "ec2", "QuotaCode": "L-1216C47A", "ContextId": "*"}`).OK()
		c.JSON("ce:GetCostAndUsage", `{"TimePeriod": {"Start": "2026-01-01", "End": "2026-01-02"}, "Granularity": "DAILY",
			"Metrics": ["UsageQuantity"], "BillingViewArn": "arn:aws:billing::`+c.Account+`:billingview/primary"}`).OK()
		c.Query("ec2:CreateVpc", "CidrBlock", "10.0.0.0/16").OK()
	}
	text, err := os.ReadFile(file.Name())
	for part, want := range map[string]int{"without effect": 2, "action=GetServiceQuota parameter=ContextId": 1} {
		if got := strings.Count(string(text), part); got != want || err != nil {
			t.Errorf("the log has %q %d times, want %d: %v\n%s", part, got, want, err, text)
		}
	}
}

func TestOldServicesIgnoreUnknownMembers(t *testing.T) {
	t.Parallel()
	c := servicetest.New(t).Root
	for _, action := range []string{"kms:ListKeys", "ssm:DescribeParameters", "servicequotas:ListServices"} {
		c.JSON(action, `{"Newer": 1}`).OK()
	}
	c.REST("ebs", "POST", "/snapshots", `{"VolumeSize": 1, "Tags": [{"Key": "k", "Value": "v", "Newer": 1}]}`).OK(`"k"`)
	c.JSON("secretsmanager:ListSecrets", `{"Newer": 1}`).Fails("SerializationException", "Newer")
}
