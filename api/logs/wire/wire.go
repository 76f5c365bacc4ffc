// Package wire holds the inputs and outputs of CloudWatch Logs, generated from AWS's model.
package wire

//go:generate go -C ../../../scripts/genwire run . generate -model model/logs.json -tables ../../api/logs

//genwire:set *KmsKeyInput.ResourceIdentifier unsupported=true
//genwire:set ListLogGroupsInput.DataSources unsupported=true
//genwire:set ListLogGroupsInput.FieldIndexNames unsupported=true
//genwire:set ListLogGroupsInput.LogGroupTags unsupported=true
//genwire:set PutMetricFilterInput.ApplyOnTransformedLogs unsupported=true
//genwire:set PutMetricFilterInput.EmitSystemFieldDimensions unsupported=true
//genwire:set PutMetricFilterInput.FieldSelectionCriteria unsupported=true

// AWS checks these, but its model does not say so.
//genwire:set MetricTransformation.Dimensions max=3 key.min=1
//genwire:set MetricTransformation.MetricName* min=1
//genwire:set PutResourcePolicyInput.PolicyDocument required=true
//genwire:set *ResourcePolicyInput.PolicyName max=512

// The names of log groups can contain #, and AWS reports a malformed ARN with another code than other violations.
//genwire:set *ResourceInput.ResourceArn pattern=

// RetentionDays are the values that PutRetentionPolicy accepts. The model has them only in its documentation.
var RetentionDays = []int64{1, 3, 5, 7, 14, 30, 60, 90, 120, 150, 180, 365, 400, 545, 731, 1096, 1827, 2192, 2557,
	2922, 3288, 3653}
