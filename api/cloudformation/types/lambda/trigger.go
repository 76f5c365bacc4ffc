package lambda

import (
	"context"
	"strings"

	"eucad/api/cloudformation/resource"
	"eucad/store/base/arn"
)

func mappingType() *resource.Type {
	const id = "UUID"
	return &resource.Type{
		Create: operation{Action: api + "CreateEventSourceMapping"}, ID: id,
		Setters: []operation{{Action: api + "UpdateEventSourceMapping", ID: id, Properties: "*",
			Defaults: values{"BatchSize": 10, "Enabled": true, "FilterCriteria": values{}, "FunctionResponseTypes": []any{},
				"MaximumBatchingWindowInSeconds": 0, "ScalingConfig": values{}}}},
		Delete:     operation{Action: api + "DeleteEventSourceMapping", ID: id},
		Read:       operation{Action: api + "GetEventSourceMapping", ID: id},
		Attributes: map[string]string{"EventSourceMappingArn": "EventSourceMappingArn", "Id": "ID"},
		Actual: func(_ context.Context, s *step, item values) error {
			item.Unset("FilterCriteria ScalingConfig")
			item["Enabled"] = item["State"] != "Disabled"
			if !strings.HasSuffix(":"+item.String("FunctionArn"), ":"+s.New.String(functionName)) {
				item[functionName] = item["FunctionArn"]
			}
			return nil
		},
		Tags: tagging("event-source-mapping"),
		Refused: "AmazonManagedKafkaEventSourceConfig BisectBatchOnFunctionError DestinationConfig " +
			"DocumentDBEventSourceConfig KmsKeyArn LoggingConfig MaximumRecordAgeInSeconds MaximumRetryAttempts " +
			"MetricsConfig ParallelizationFactor ProvisionedPollerConfig Queues SelfManagedEventSource " +
			"SelfManagedKafkaEventSourceConfig SourceAccessConfigurations StartingPosition StartingPositionTimestamp " +
			"Topics TumblingWindowInSeconds",
		Check: func(p values) []resource.Problem {
			return append(resource.Require(p, "EventSourceArn"),
				p.Unless("EventSourceArn", func(source string) bool { return arn.Parse(source).Service == "sqs" })...)
		},
	}
}

func eventConfigType() *resource.Type {
	const keys = "FunctionName Qualifier"
	put := operation{Action: api + "PutFunctionEventInvokeConfig", Keys: keys, Properties: "*",
		Defaults: values{"DestinationConfig": values{}}} // Lambda refuses a request without any setting
	return &resource.Type{
		Create: put, ID: "$FunctionName $Qualifier", Overwrites: true,
		Setters: []operation{put},
		Delete:  keyed("DeleteFunctionEventInvokeConfig", keys), Read: keyed("GetFunctionEventInvokeConfig", keys),
		Actual: forget(keys),
	}
}

// urlType has the ARN of its function or alias as its physical ID.
func urlType() *resource.Type {
	return &resource.Type{
		Create: operation{Action: api + "CreateFunctionUrlConfig",
			Members: map[string]string{"TargetFunctionArn": functionName}},
		ID: "FunctionArn",
		Setters: []operation{{Action: api + "UpdateFunctionUrlConfig", ID: functionName, Properties: "AuthType Cors",
			Defaults: values{"Cors": values{}}}},
		Delete:     operation{Action: api + "DeleteFunctionUrlConfig", ID: functionName},
		Read:       operation{Action: api + "GetFunctionUrlConfig", ID: functionName},
		Attributes: map[string]string{"FunctionArn": "ID", "FunctionUrl": "FunctionUrl"},
		Actual:     resource.Optional("Cors"),
		Refused:    "InvokeMode=BUFFERED",
	}
}
