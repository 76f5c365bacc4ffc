Parameters:
  Version: {Type: String}
  CodeKey: {Type: String}
Conditions:
  V1: !Equals [!Ref Version, "1"]
  V3: !Equals [!Ref Version, "3"]
Resources:
  Role:
    Type: AWS::IAM::Role
    Properties:
      AssumeRolePolicyDocument: {Statement: [{Effect: Allow, Action: sts:AssumeRole, Principal: {Service: lambda.amazonaws.com}}]}
      ManagedPolicyArns: [arn:aws:iam::aws:policy/service-role/AWSLambdaVPCAccessExecutionRole]
      Policies: [{PolicyName: queues, PolicyDocument: {Statement: [{Effect: Allow, Action: "sqs:*", Resource: "*"}]}}]
  Queue: {Type: AWS::SQS::Queue}
  Vpc: {Type: AWS::EC2::VPC, Properties: {CidrBlock: 10.0.0.0/16}}
  Subnet: {Type: AWS::EC2::Subnet, Properties: {VpcId: !Ref Vpc, CidrBlock: 10.0.0.0/24}}
  Layer:
    Type: AWS::Lambda::LayerVersion
    Properties:
      Content: {S3Bucket: templates, S3Key: !Ref CodeKey}
      Description: !If [V3, new, old]
      CompatibleRuntimes: [python3.14]
  LayerPermission:
    Type: AWS::Lambda::LayerVersionPermission
    Properties: {LayerVersionArn: !Ref Layer, Action: lambda:GetLayerVersion, Principal: "*"}
  Changing:
    Type: AWS::Lambda::Function
    Properties:
      Role: !GetAtt Role.Arn
      Runtime: !If [V1, python3.14, nodejs24.x]
      Handler: index.handler
      Code: !If [V3, {S3Bucket: templates, S3Key: !Ref CodeKey}, {ZipFile: code}]
      Architectures: !If [V1, [arm64], !Ref AWS::NoValue]
      DeadLetterConfig: !If [V1, {TargetArn: !GetAtt Queue.Arn}, !Ref AWS::NoValue]
      Description: !If [V1, first, !Ref AWS::NoValue]
      Environment: !If [V1, {Variables: {SIZE: 1}}, !Ref AWS::NoValue]
      EphemeralStorage: !If [V1, {Size: 1024}, !Ref AWS::NoValue]
      Layers: !If [V1, [!Ref Layer], !Ref AWS::NoValue]
      LoggingConfig: !If [V1, {LogGroup: other, LogFormat: Text}, !Ref AWS::NoValue]
      MemorySize: !If [V1, 256, !Ref AWS::NoValue]
      RecursiveLoop: !If [V1, Allow, !Ref AWS::NoValue]
      ReservedConcurrentExecutions: !If [V1, 5, !Ref AWS::NoValue]
      RuntimeManagementConfig: {UpdateRuntimeOn: Auto}
      SnapStart: {ApplyOn: None}
      Timeout: !If [V1, 10, !Ref AWS::NoValue]
      TracingConfig: !If [V1, {Mode: Active}, !Ref AWS::NoValue]
      VpcConfig: !If [V1, {SubnetIds: [!Ref Subnet], SecurityGroupIds: [!GetAtt Vpc.DefaultSecurityGroup]}, !Ref AWS::NoValue]
      Tags: [{Key: !Sub "Key${Version}", Value: a}]
  Function:
    Type: AWS::Lambda::Function
    Properties:
      FunctionName: !If [V3, new, !Ref AWS::NoValue]
      Role: !GetAtt Role.Arn
      Runtime: provided.al2023
      Handler: bootstrap
      Code: {S3Bucket: templates, S3Key: !Ref CodeKey}
  Published:
    Type: AWS::Lambda::Version
    Properties: {FunctionName: !Ref Function, Description: first}
  Alias:
    Type: AWS::Lambda::Alias
    Properties:
      FunctionName: !Ref Function
      Name: live
      FunctionVersion: !If [V1, $LATEST, !GetAtt Published.Version]
      Description: !If [V1, first, !Ref AWS::NoValue]
  Permission:
    Type: AWS::Lambda::Permission
    Properties:
      FunctionName: !Ref Alias
      Action: lambda:InvokeFunction
      Principal: sqs.amazonaws.com
      SourceArn: !GetAtt Queue.Arn
      SourceAccount: !Ref AWS::AccountId
  EventConfig:
    Type: AWS::Lambda::EventInvokeConfig
    Properties:
      FunctionName: !Ref Function
      Qualifier: $LATEST
      MaximumRetryAttempts: !If [V1, 0, !Ref AWS::NoValue]
      DestinationConfig: !If [V1, {OnFailure: {Destination: !GetAtt Queue.Arn}}, !Ref AWS::NoValue]
  Mapping:
    Type: AWS::Lambda::EventSourceMapping
    Properties:
      FunctionName: !Ref Function
      EventSourceArn: !GetAtt Queue.Arn
      Enabled: !If [V1, false, !Ref AWS::NoValue]
      BatchSize: !If [V1, 20, !Ref AWS::NoValue]
      MaximumBatchingWindowInSeconds: !If [V1, 1, !Ref AWS::NoValue]
      FilterCriteria: !If [V1, {Filters: [{Pattern: '{"body": ["a"]}'}]}, !Ref AWS::NoValue]
      FunctionResponseTypes: !If [V1, [ReportBatchItemFailures], !Ref AWS::NoValue]
      ScalingConfig: !If [V1, {MaximumConcurrency: 2}, !Ref AWS::NoValue]
      Tags: [{Key: !Sub "Key${Version}", Value: a}]
  Url:
    Type: AWS::Lambda::Url
    Properties:
      TargetFunctionArn: !GetAtt Function.Arn
      AuthType: !If [V1, AWS_IAM, NONE]
      Cors: !If [V1, {AllowOrigins: ["*"], MaxAge: 60}, !Ref AWS::NoValue]
  Callers:
    Type: AWS::Lambda::Permission
    Properties: {FunctionName: !Ref Changing, Action: lambda:InvokeFunction, Principal: "*"}
  Bucket:
    Type: AWS::S3::Bucket
    DependsOn: Callers
    Properties:
      NotificationConfiguration:
        LambdaConfigurations: [{Event: "s3:ObjectCreated:*", Function: !GetAtt Changing.Arn}]
  Topic: {Type: AWS::SNS::Topic, Properties: {Subscription: [{Protocol: lambda, Endpoint: !GetAtt Changing.Arn}]}}
  Rule:
    Type: AWS::Events::Rule
    Properties: {EventPattern: {source: [shop]}, Targets: [{Id: a, Arn: !GetAtt Changing.Arn}]}
  Secret: {Type: AWS::SecretsManager::Secret, Properties: {SecretString: first}}
  Rotation:
    Type: AWS::SecretsManager::RotationSchedule
    DependsOn: Callers
    Properties:
      SecretId: !Ref Secret
      RotationLambdaARN: !GetAtt Changing.Arn
      RotationRules: !If [V1, {AutomaticallyAfterDays: 30}, {ScheduleExpression: rate(10 days)}]
      RotateImmediatelyOnUpdate: !If [V1, !Ref AWS::NoValue, false]
  Balancers:
    Type: AWS::Lambda::Permission
    Properties: {FunctionName: !Ref Function, Action: lambda:InvokeFunction, Principal: elasticloadbalancing.amazonaws.com}
  Targets:
    Type: AWS::ElasticLoadBalancingV2::TargetGroup
    DependsOn: [Balancers, Callers]
    Properties:
      TargetType: lambda
      Targets: [{Id: !If [V1, !GetAtt Function.Arn, !GetAtt Changing.Arn]}]
      HealthCheckEnabled: !If [V1, true, !Ref AWS::NoValue]
      TargetGroupAttributes: !If [V1, [{Key: lambda.multi_value_headers.enabled, Value: true}], !Ref AWS::NoValue]
