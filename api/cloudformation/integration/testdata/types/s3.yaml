Parameters:
  Version: {Type: String}
Conditions:
  V1: !Equals [!Ref Version, "1"]
  V3: !Equals [!Ref Version, "3"]
Resources:
  Logs:
    Type: AWS::S3::Bucket
    Properties:
      AccessControl: !If [V1, LogDeliveryWrite, !Ref AWS::NoValue]
      OwnershipControls: !If [V1, {Rules: [{ObjectOwnership: ObjectWriter}]}, !Ref AWS::NoValue]
      AccelerateConfiguration: {AccelerationStatus: Suspended}
  Regional:
    Type: AWS::S3::Bucket
    Properties: {BucketNamespace: account-regional, BucketNamePrefix: !If [V3, !Ref AWS::NoValue, data]}
  Locked:
    Type: AWS::S3::Bucket
    Properties:
      ObjectLockEnabled: true
      ObjectLockConfiguration: !If [V1, {ObjectLockEnabled: Enabled, Rule: {DefaultRetention: {Mode: GOVERNANCE, Days: 1}}}, !Ref AWS::NoValue]
  Events: {Type: AWS::SQS::Queue}
  EventsPolicy:
    Type: AWS::SQS::QueueInlinePolicy
    Properties:
      Queue: !Ref Events
      PolicyDocument:
        Statement: [{Effect: Allow, Principal: {Service: s3.amazonaws.com}, Action: sqs:SendMessage, Resource: !GetAtt Events.Arn}]
  Bucket:
    Type: AWS::S3::Bucket
    DependsOn: EventsPolicy
    Properties:
      BucketName: !If [V3, new-name, old-name]
      VersioningConfiguration: !If [V1, {Status: Enabled}, !Ref AWS::NoValue]
      PublicAccessBlockConfiguration: !If [V1, {BlockPublicAcls: true, BlockPublicPolicy: false}, !Ref AWS::NoValue]
      BucketEncryption:
        ServerSideEncryptionConfiguration:
          - !If
            - V1
            - {BucketKeyEnabled: "True", ServerSideEncryptionByDefault: {SSEAlgorithm: aws:kms}}
            - {ServerSideEncryptionByDefault: {SSEAlgorithm: AES256}, BlockedEncryptionTypes: {EncryptionType: [SSE-C]}}
      CorsConfiguration: !If
        - V1
        - CorsRules: [{Id: web, AllowedMethods: [GET, PUT], AllowedOrigins: ["*"], AllowedHeaders: ["*"], ExposedHeaders: [ETag], MaxAge: 60}]
        - !Ref AWS::NoValue
      LifecycleConfiguration: !If
        - V1
        - TransitionDefaultMinimumObjectSize: varies_by_storage_class
          Rules:
            - {Status: Enabled, AbortIncompleteMultipartUpload: {DaysAfterInitiation: 1}, ExpiredObjectDeleteMarker: true}
            - {Id: a, Status: Enabled, Prefix: "a&b/", ExpirationInDays: 90, Transitions: [{StorageClass: GLACIER, TransitionInDays: 0}]}
            - Id: b
              Status: Disabled
              Prefix: b/
              TagFilters: [{Key: k, Value: v}]
              ObjectSizeGreaterThan: "5"
              ExpirationDate: "2099-01-01T00:00:00Z"
              NoncurrentVersionExpiration: {NoncurrentDays: 60, NewerNoncurrentVersions: 2}
              NoncurrentVersionTransition: {StorageClass: STANDARD_IA, TransitionInDays: 30}
        - Rules: [{Id: a, Status: Enabled, NoncurrentVersionExpirationInDays: 3}]
      LoggingConfiguration: !If
        - V1
        # That bucket admits no logs, so it stays empty and can be deleted.
        - {DestinationBucketName: !Ref Locked, LogFilePrefix: logs/, TargetObjectKeyFormat: {SimplePrefix: {}}}
        - !Ref AWS::NoValue
      NotificationConfiguration: !If
        - V1
        - EventBridgeConfiguration: {EventBridgeEnabled: true}
          QueueConfigurations:
            - {Event: "s3:ObjectCreated:*", Queue: !GetAtt Events.Arn, Filter: {S3Key: {Rules: [{Name: prefix, Value: in/}]}}}
        - EventBridgeConfiguration: {EventBridgeEnabled: false}
      WebsiteConfiguration: !If
        - V1
        - IndexDocument: index.html
          ErrorDocument: error.html
          RoutingRules:
            - {RoutingRuleCondition: {KeyPrefixEquals: old/}, RedirectRule: {ReplaceKeyPrefixWith: new/}}
            - {RoutingRuleCondition: {HttpErrorCodeReturnedEquals: "404"}, RedirectRule: {HostName: example.test}}
        - RedirectAllRequestsTo: {HostName: example.test, Protocol: https}
      Tags: [{Key: !Sub "Key${Version}", Value: a}, {Key: Version, Value: !Ref Version}]
  BucketPolicy:
    Type: AWS::S3::BucketPolicy
    Properties:
      Bucket: !Ref Bucket
      PolicyDocument:
        Version: 2012-10-17
        Statement:
          - {Effect: Allow, Principal: {AWS: !Ref AWS::AccountId}, Action: s3:GetObject, Resource: !Sub "${Bucket.Arn}/v${Version}/*"}
