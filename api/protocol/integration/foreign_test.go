package integration

import (
	"bytes"
	"io"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"testing"

	"eucad/api/sigv4"
	"eucad/scripts/tier"
)

// signed is the header of a request that is signed for a service.
func signed(service string) string {
	return "AWS4-HMAC-SHA256 Credential=AKIA/20261201/eucad-1/" + service +
		"/aws4_request, SignedHeaders=host, Signature=00"
}

// Clients of services that are not served are refused in their own protocol;
// whoever may be EC2's or STS's is not.
func TestForeign(t *testing.T) {
	t.Parallel()
	const form = "application/x-www-form-urlencoded"
	for _, tt := range []struct {
		name, method, target string
		headers              []string
		status               int
		want                 string // in the answer
	}{
		{"list buckets", "GET", "/", []string{"Authorization", signed("s3")}, 501,
			"<Error><Code>NotImplemented</Code><Message>This cloud does not serve s3; it serves ec2, sts, servicequotas."},
		{"version 2 in a header", "PUT", "/b/k", []string{"Authorization", "AWS AKIA:x="}, 501,
			"<Error><Code>NotImplemented</Code>"},
		{"presigned", "GET", "/b/k?X-Amz-Credential=AKIA%2F20261201%2Feucad-1%2Fs3%2Faws4_request", nil, 501,
			"<Code>NotImplemented</Code>"},
		{"unsigned", "GET", "/b", []string{"User-Agent",
			"aws-sdk-go-v2/1.41.0 os/linux lang/go#1.26 api/s3#1.90.1 m/E"}, 501, "<Code>NotImplemented</Code>"},
		{"unsigned list of buckets", "GET", "/", []string{"User-Agent", "Boto3/1.40.0 md/Botocore#1.40.0 ua/2.1"}, 501,
			"<Error><Code>NotImplemented</Code><Message>This cloud does not serve s3;"},
		{"unsigned read", "GET", "/b/k?versionId=1", nil, 501, "<Error><Code>NotImplemented</Code>"},
		{"unsigned write", "PUT", "/b/k", []string{"Content-Type", "text/plain"}, 501, "<Error><Code>NotImplemented</Code>"},
		{"unsigned delete of many", "POST", "/b?delete", []string{"X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD"}, 501,
			"<Error><Code>NotImplemented</Code>"},
		{"JSON", "POST", "/", []string{"Authorization", signed("ssm"), "X-Amz-Target",
			"AmazonSSM.DescribeParameters", "Content-Type", "application/x-amz-json-1.1"},
			400,
			`{"__type":"UnknownOperationException","message":"This cloud does not serve ssm (AmazonSSM.DescribeParameters); `},
		{"JSON, unsigned", "POST", "/",
			[]string{"X-Amz-Target", "AWSCognito.SignUp", "Content-Type", "application/x-amz-json-1.0"}, 400,
			"does not serve this service (AWSCognito.SignUp)"},
		{"paths", "GET", "/clusters", []string{"Authorization", signed("eks")}, 501,
			`{"__type":"UnknownOperationException","message":"This cloud does not serve eks. Run the containers `},
		{"paths with JSON", "POST", "/clusters", []string{"Content-Type", "application/json"}, 501,
			"UnknownOperationException"},
		{"single sign-on", "GET", "/federation/credentials?role_name=r", []string{"X-Amz-Sso_bearer_token", "t"}, 501,
			"UnknownOperationException"},
		{"route53", "GET", "/2013-04-01/hostedzone", []string{"Authorization", signed("route53")}, 501,
			"<Error><Type>Sender</Type><Code>InvalidAction</Code>"},
		{"CBOR", "POST", "/service/GraniteServiceVersion20100801/operation/ListMetrics",
			[]string{"Smithy-Protocol", "rpc-v2-cbor", "Authorization", signed("monitoring")},
			400, "\x66__type\x78\x19UnknownOperationException"},
		{"query", "GET", "/?Action=ListUsers&Version=2010-05-08", []string{"Authorization", signed("iam")}, 400,
			`<ErrorResponse xmlns="http://iam.amazonaws.com/doc/2010-05-08/"><Error><Type>Sender</Type><Code>InvalidAction</Code><Message>This cloud does not serve iam (ListUsers);`},
		// Redshift has a CreateTags of its own, which must not tag an instance.
		{"namesake", "GET", "/?Action=CreateTags&Version=2012-12-01", []string{"Authorization", signed("redshift")},
			400, "<Code>InvalidAction</Code>"},

		{"ours", "GET", "/?Action=DescribeTags", []string{"Authorization", signed("ec2")}, 200, "<DescribeTagsResponse"},
		{"ours by another name", "GET", "/?Action=DescribeTags", []string{"Authorization", signed("euca")}, 200,
			"<DescribeTagsResponse"},
		{"Eucalyptus's path", "POST", "/services/compute?Action=DescribeTags",
			[]string{"Authorization", signed("compute"), "Content-Type", form}, 200, "<DescribeTagsResponse"},
		{"sts", "GET", "/?Action=GetCallerIdentity", []string{"Authorization", signed("sts")}, 200,
			"<GetCallerIdentityResponse"},
		{"version 2", "GET", "/?Action=DescribeTags&AWSAccessKeyId=AKIA&Signature=x", nil, 200, "<DescribeTagsResponse"},
		{"ours, unsigned, by an SDK", "GET", "/?Action=DescribeTags", []string{"User-Agent", "aws-sdk-go-v2/1.41.0"}, 200,
			"<DescribeTagsResponse"},
		{"ours, without an action", "POST", "/", []string{"User-Agent", "Boto3/1.40.0", "Content-Type", form}, 400,
			"<Code>MissingAction</Code>"},
		{"a browser", "GET", "/", []string{"User-Agent", "Mozilla/5.0"}, 400, "<Code>MissingAction</Code>"},
	} {
		r := httptest.NewRequest(tt.method, tt.target, nil)
		for i := 0; i < len(tt.headers); i += 2 {
			r.Header.Set(tt.headers[i], tt.headers[i+1])
		}
		w := httptest.NewRecorder()
		newTestHandler(io.Discard).ServeHTTP(w, r)
		if w.Code != tt.status || !strings.Contains(w.Body.String(), tt.want) {
			t.Errorf("%s: %d %s; want %d %s", tt.name, w.Code, w.Body, tt.status, tt.want)
		}
		if w.Header().Get("X-Amzn-Requestid") == "" {
			t.Errorf("%s: no request id", tt.name)
		}
	}
}

// A stranger learns no more of another service than of ours.
func TestForeignSignature(t *testing.T) {
	t.Parallel()
	h := newTestHandler(io.Discard)
	h.Verify = (&sigv4.Verifier{}).Verify
	r := httptest.NewRequest("GET", "/?Action=ListUsers&Version=2010-05-08", nil)
	r.Header.Set("Authorization", signed("iam"))
	w := httptest.NewRecorder()
	if h.ServeHTTP(w, r); w.Code != 400 || !strings.Contains(w.Body.String(), "<Code>IncompleteSignature</Code>") {
		t.Errorf("%d %s, want IncompleteSignature", w.Code, w.Body)
	}
}

// AWS's command line can read each refusal.
func TestForeignAWS(t *testing.T) {
	t.Parallel()
	aws, err := exec.LookPath("aws")
	if err != nil {
		tier.Missing(t, "no aws: install awscli to run this")
	}
	srv := httptest.NewServer(newTestHandler(io.Discard))
	defer srv.Close()
	const says = "This cloud does not serve "
	for _, tt := range []struct{ call, want string }{
		{"s3api list-buckets", "(NotImplemented) when calling the ListBuckets operation: " + says + "s3;"},
		{"s3api list-buckets --no-sign-request", "(NotImplemented) when calling the ListBuckets operation: " + says + "s3;"},
		{"s3api head-bucket --bucket abc", "(501) when calling the HeadBucket operation: Not Implemented"},
		{"ssm describe-parameters", "(UnknownOperationException) when calling the DescribeParameters operation: " +
			says + "ssm (AmazonSSM.DescribeParameters)"},
		{"cloudwatch list-metrics", says + "monitoring"},
		{"pricing describe-services", says + "pricing"},
	} {
		cmd := exec.CommandContext(t.Context(), aws,
			append([]string{"--endpoint-url", srv.URL}, strings.Fields(tt.call)...)...)
		cmd.Env = append(os.Environ(), "HOME="+t.TempDir(), "AWS_ACCESS_KEY_ID=AKIA", "AWS_SECRET_ACCESS_KEY=secret",
			"AWS_DEFAULT_REGION=eucad-1", "AWS_MAX_ATTEMPTS=1", "AWS_EC2_METADATA_DISABLED=true")
		var out bytes.Buffer
		cmd.Stdout, cmd.Stderr = &out, &out
		err := cmd.Run()
		said := strings.ReplaceAll(out.String(), " (reached max retries: 0)", "") // version 2 adds this
		if err == nil || !strings.Contains(said, tt.want) {
			t.Errorf("aws %s: %v\n%s\nwant %s", tt.call, err, &out, tt.want)
		}
	}
}
