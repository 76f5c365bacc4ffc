package devserver

import (
	"fmt"
	"html"
	"net/url"
	"strings"
	"testing"
	"time"

	"eucad/scripts/tier"
)

func TestWaitHandle(t *testing.T) {
	t.Parallel()
	with(t, options(), func(c client) {
		stack := func(form string) string {
			return c.signed("cloudformation", "POST", "", "Version=2010-05-15&StackName=s&Action="+form)
		}
		await := func(form, want string) (out string) {
			tier.Wait(t, 2*time.Minute, want, func() error {
				if out = stack(form); !strings.Contains(out, want) {
					return fmt.Errorf("got %s", out)
				}
				return nil
			})
			return out
		}
		c.match(stack("CreateStack&TemplateBody="+url.QueryEscape(`Resources:
  Handle: {Type: AWS::CloudFormation::WaitConditionHandle}
  Wait: {Type: AWS::CloudFormation::WaitCondition, Properties: {Handle: !Ref Handle, Timeout: 600}}`)), `^200 `)
		handle := await("DescribeStackResource&LogicalResourceId=Handle", "CREATE_COMPLETE")
		path := html.UnescapeString(c.match(handle, `<PhysicalResourceId>[^<]*/(_eucad/.*?)<`))

		const signal = `{"Status": "SUCCESS", "UniqueId": "1", "Data": "d", "Reason": "r"}`
		c.match(do(c.request("PUT", "_eucad/cloudformation?token=wrong", signal)), `^403 `)
		c.match(do(c.request("PUT", path, signal)), `^200 `)
		await("DescribeStacks", "CREATE_COMPLETE")
	})
}
