package cloud

import (
	"reflect"
	"slices"
	"strings"
	"testing"
)

// Debian's boto3 calls these names in us-east-1.
func TestRegionalNamesOfUSEast1(t *testing.T) {
	for service, host := range map[string]string{"s3": "s3.amazonaws.com", "sqs": "queue.amazonaws.com",
		"sts": "sts.amazonaws.com", "iam": "iam.amazonaws.com"} {
		for region, want := range map[string]bool{"us-east-1": true, "eu-west-1": false} {
			if got := slices.Contains(AWSNames{Scope: AWSNamesRegional}.Hosts(service, region), host); got != want {
				t.Errorf("%s leads to a cloud in %s = %t, want %t", host, region, got, want)
			}
		}
	}
}

func FuzzParseAWSNames(f *testing.F) {
	f.Add("global", "Repo.s3.amazonaws.com  ec2.us-east-1.api.aws")
	f.Add("regional", "*.s3.amazonaws.com")
	f.Add("on", "")
	f.Fuzz(func(t *testing.T, scope, except string) {
		parse := func(except string) (AWSNames, error) {
			return ParseAWSNames([]Tag{{Key: AWSNamesTag, Value: scope}, {Key: AWSNamesExceptTag, Value: except}})
		}
		got, err := parse(except)
		if err != nil {
			if FaultCode(err) != "InvalidParameterValue" {
				t.Fatal(err)
			}
			return
		}
		if again, err := parse(strings.Join(got.Except, " ")); err != nil || !reflect.DeepEqual(again, got) {
			t.Errorf("%v is read back as %v, %v", got, again, err)
		}
	})
}
