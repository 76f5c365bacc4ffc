// Package wire holds the inputs and outputs of Lambda, generated from AWS's model.
package wire

//go:generate go -C ../../../scripts/genwire run . generate -model model/lambda.json -tables ../../api/lambda

// The model leaves these out.
//genwire:error AccessDeniedException AccessDeniedException 403
//genwire:error RequestEntityTooLargeException RequestEntityTooLargeException 413

// Go's regular expressions cannot look around.
//genwire:set *AliasInput.Name pattern=[\w-]*[a-zA-Z_-][\w-]*
//genwire:set *FunctionUrlConfigInput.Qualifier pattern=[\w-]*[a-zA-Z_-][\w-]*
//genwire:set *FunctionUrlConfig*Input.FunctionName pattern=([\w-]+:)*[\w-]*[a-zA-Z_-][\w-]*
//genwire:set *.S3Bucket pattern=[\w.-]*[\w-]
//genwire:set DocumentDBEventSourceConfig.CollectionName pattern=

// That listing is always empty.
//genwire:set ListProvisionedConcurrencyConfigsInput.Ma* ignored=true

// The handlers refuse other runtimes than this cloud's.
//genwire:set *Input.Runtime enum=

// Images, code signing, KMS keys and AWS's other ways to run a function.
//genwire:set *.ImageUri unsupported=true
//genwire:set *.S3ObjectStorageMode unsupported=true except=COPY
//genwire:set *.SourceKMSKeyArn unsupported=true
//genwire:set *Input.CapacityProviderConfig unsupported=true
//genwire:set *Input.CodeSigningConfigArn unsupported=true
//genwire:set *Input.Durable* unsupported=true
//genwire:set *Input.FileSystemConfigs unsupported=true
//genwire:set *Input.ImageConfig unsupported=true
//genwire:set *Input.InvokeMode unsupported=true except=BUFFERED
//genwire:set *Input.KMSKeyArn unsupported=true
//genwire:set *Input.MasterRegion unsupported=true
//genwire:set *Input.PackageType unsupported=true except=Zip
//genwire:set *Input.PublishTo unsupported=true
//genwire:set *Input.SnapStart unsupported=true
//genwire:set *Input.Tenan* unsupported=true
//genwire:set SnapStart.ApplyOn unsupported=true except=None
//genwire:set VpcConfig.Ipv6AllowedForDualStack unsupported=true

// Only queues are event sources.
//genwire:set *MappingInput.*EventSourceConfig unsupported=true
//genwire:set *MappingInput.BisectBatchOnFunctionError unsupported=true
//genwire:set *MappingInput.DestinationConfig unsupported=true
//genwire:set *MappingInput.LoggingConfig unsupported=true
//genwire:set *MappingInput.MaximumRe* unsupported=true
//genwire:set *MappingInput.MetricsConfig unsupported=true
//genwire:set *MappingInput.ParallelizationFactor unsupported=true
//genwire:set *MappingInput.ProvisionedPollerConfig unsupported=true
//genwire:set *MappingInput.Queues unsupported=true
//genwire:set *MappingInput.SelfManagedEventSource unsupported=true
//genwire:set *MappingInput.SourceAccessConfigurations unsupported=true
//genwire:set *MappingInput.StartingPosition* unsupported=true
//genwire:set *MappingInput.Topics unsupported=true
//genwire:set *MappingInput.TumblingWindowInSeconds unsupported=true
