package delivery

import (
	"context"

	lambda "eucad/api/lambda/wire"
	"eucad/api/protocol"
	"eucad/api/service"
	"eucad/store/base/arn"
)

// IsFunction reports whether text is the ARN of a function in a region, or of one of its versions or aliases.
func IsFunction(text, region string) bool {
	a := arn.Parse(text)
	return a.Service == "lambda" && a.Region == region &&
		protocol.Matches(`\d{12}:function:[\w-]{1,64}(:(\$LATEST|[\w-]{1,128}))?`, a.Account+":"+a.Resource)
}

// sendToFunction ends when Lambda has accepted the event. Failures of the function itself are Lambda's to retry.
func (q *Queue) sendToFunction(ctx context.Context, d *Delivery) error {
	in := &lambda.InvokeInput{FunctionName: &d.Target, InvocationType: new("Event"), Payload: []byte(d.Body)}
	if d.DryRun {
		in.InvocationType = new("DryRun")
	}
	_, err := service.Call[lambda.InvokeOutput](ctx, q.deps.Client, in, "")
	return err
}
