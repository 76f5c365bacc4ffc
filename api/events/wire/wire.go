// Package wire holds the inputs and outputs of EventBridge, generated from AWS's model.
package wire

//go:generate go -C ../../../scripts/genwire run . generate -model model/events.json -tables ../../api/events

// Go lacks the lookahead of this pattern.
//genwire:set HttpParameters.PathParameterValues item.pattern=

// Features and target types that this cloud lacks.
//genwire:set CreateEventBusInput.EventSourceName unsupported=true
//genwire:set CreateEventBusInput.KmsKeyIdentifier unsupported=true
//genwire:set UpdateEventBusInput.KmsKeyIdentifier unsupported=true
//genwire:set PutEventsInput.EndpointId unsupported=true
//genwire:set Target.AppSyncParameters unsupported=true
//genwire:set Target.BatchParameters unsupported=true
//genwire:set Target.EcsParameters unsupported=true
//genwire:set Target.HttpParameters unsupported=true
//genwire:set Target.KinesisParameters unsupported=true
//genwire:set Target.RedshiftDataParameters unsupported=true
//genwire:set Target.RunCommandParameters unsupported=true
//genwire:set Target.SageMakerPipelineParameters unsupported=true

// These patterns allow only AWS's names of regions.
//genwire:set DescribeEventBusInput.Name pattern=
//genwire:set PutRuleInput.EventBusName pattern=
//genwire:set DeleteRuleInput.EventBusName pattern=
//genwire:set DescribeRuleInput.EventBusName pattern=
//genwire:set EnableRuleInput.EventBusName pattern=
//genwire:set DisableRuleInput.EventBusName pattern=
//genwire:set ListRulesInput.EventBusName pattern=
//genwire:set ListRuleNamesByTargetInput.EventBusName pattern=
//genwire:set PutTargetsInput.EventBusName pattern=
//genwire:set RemoveTargetsInput.EventBusName pattern=
//genwire:set ListTargetsByRuleInput.EventBusName pattern=
//genwire:set PutEventsRequestEntry.EventBusName pattern=

// Events are not for the audit trail.
//genwire:set TestEventPatternInput.Event sensitive=true
