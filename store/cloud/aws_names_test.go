package cloud

import (
	"reflect"
	"strings"
	"testing"
)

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
