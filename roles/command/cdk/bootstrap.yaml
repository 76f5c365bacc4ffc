Description: What the AWS CDK needs to deploy to eucad. It supports file assets, but not container images.

# cdk bootstrap sets these from its options.
Parameters:
  Qualifier:
    Description: Part of all names, so that an account can have several bootstrap stacks (--qualifier)
    Type: String
    Default: hnb659fds
    AllowedPattern: "[a-z0-9]{1,10}"
  CloudFormationExecutionPolicies:
    Description: ARNs of the policies for stacks, or none for AdministratorAccess (--cloudformation-execution-policies)
    Type: CommaDelimitedList
    Default: ""
  InputPermissionsBoundary:
    Description: Name of the permissions boundary for stacks (--custom-permissions-boundary)
    Type: String
    Default: ""
  TrustedAccounts:
    Description: Other accounts that may deploy (--trust)
    Type: CommaDelimitedList
    Default: ""
  TrustedAccountsForLookup:
    Description: Other accounts that may only read (--trust-for-lookup)
    Type: CommaDelimitedList
    Default: ""
  FileAssetsBucketName:
    Description: Name of the bucket for assets, unless it is the usual one (--bootstrap-bucket-name)
    Type: String
    Default: ""
  FileAssetsBucketKmsKeyId:
    Description: ID of the KMS key for assets (--bootstrap-kms-key-id)
    Type: String
    Default: AWS_MANAGED_KEY
    AllowedPattern: AWS_MANAGED_KEY|[0-9a-f-]{36}
    ConstraintDescription: "this template creates no key: pass the ID of an existing one with --bootstrap-kms-key-id"
  PublicAccessBlockConfiguration:
    Description: Whether the bucket blocks public access (--public-access-block-configuration)
    Type: String
    Default: "true"
    AllowedValues: ["true", "false"]
  BootstrapVariant:
    Description: Keeps cdk bootstrap from replacing this template with its own
    Type: String
    Default: eucad

Conditions:
  DefaultPolicies: !Equals [!Join ["", !Ref CloudFormationExecutionPolicies], ""]
  NoBoundary: !Equals [!Ref InputPermissionsBoundary, ""]
  NoOtherDeployers: !Equals [!Join ["", !Ref TrustedAccounts], ""]
  NoOtherReaders: !Equals [!Join ["", !Ref TrustedAccountsForLookup], ""]
  DefaultBucketName: !Equals [!Ref FileAssetsBucketName, ""]
  DefaultKey: !Equals [!Ref FileAssetsBucketKmsKeyId, AWS_MANAGED_KEY]

Resources:
  # No bucket policy requires TLS, because eucad sim and S3's gateway endpoints use plain HTTP.
  Assets:
    Type: AWS::S3::Bucket
    DeletionPolicy: RetainExceptOnCreate
    UpdateReplacePolicy: Retain
    Properties:
      BucketName: !If
        - DefaultBucketName
        - !Sub cdk-${Qualifier}-assets-${AWS::AccountId}-${AWS::Region}
        - !Ref FileAssetsBucketName
      BucketEncryption:
        ServerSideEncryptionConfiguration:
          - ServerSideEncryptionByDefault:
              SSEAlgorithm: aws:kms
              KMSMasterKeyID: !If [DefaultKey, !Ref AWS::NoValue, !Ref FileAssetsBucketKmsKeyId]
      PublicAccessBlockConfiguration:
        BlockPublicAcls: !Ref PublicAccessBlockConfiguration
        BlockPublicPolicy: !Ref PublicAccessBlockConfiguration
        IgnorePublicAcls: !Ref PublicAccessBlockConfiguration
        RestrictPublicBuckets: !Ref PublicAccessBlockConfiguration
      LifecycleConfiguration:
        Rules:
          - Id: abandoned-uploads
            Status: Enabled
            AbortIncompleteMultipartUpload: {DaysAfterInitiation: 1}

  # The CLI uploads templates and files as this role.
  Publisher:
    Type: AWS::IAM::Role
    Properties:
      RoleName: !Sub cdk-${Qualifier}-file-publishing-role-${AWS::AccountId}-${AWS::Region}
      Tags: [{Key: "aws-cdk:bootstrap-role", Value: file-publishing}]
      AssumeRolePolicyDocument:
        Version: "2012-10-17"
        Statement:
          - Effect: Allow
            Action: ["sts:AssumeRole", "sts:TagSession"]
            Principal: {AWS: !Ref AWS::AccountId}
          - !If
            - NoOtherDeployers
            - !Ref AWS::NoValue
            - {Effect: Allow, Action: ["sts:AssumeRole", "sts:TagSession"], Principal: {AWS: !Ref TrustedAccounts}}
      Policies:
        - PolicyName: publish
          PolicyDocument:
            Version: "2012-10-17"
            Statement:
              - Effect: Allow
                Action: [s3:ListBucket, s3:GetBucketLocation, s3:GetEncryptionConfiguration]
                Resource: !GetAtt Assets.Arn
              - Effect: Allow
                Action: [s3:GetObject, s3:PutObject, s3:AbortMultipartUpload]
                Resource: !Sub ${Assets.Arn}/*
              - !If
                - DefaultKey
                - !Ref AWS::NoValue
                - Effect: Allow
                  Action: [kms:GenerateDataKey, kms:Decrypt]
                  Resource: !Sub arn:aws:kms:${AWS::Region}:${AWS::AccountId}:key/${FileAssetsBucketKmsKeyId}

  # The CLI calls CloudFormation as this role.
  Deployer:
    Type: AWS::IAM::Role
    Properties:
      RoleName: !Sub cdk-${Qualifier}-deploy-role-${AWS::AccountId}-${AWS::Region}
      Tags: [{Key: "aws-cdk:bootstrap-role", Value: deploy}]
      AssumeRolePolicyDocument:
        Version: "2012-10-17"
        Statement:
          - Effect: Allow
            Action: ["sts:AssumeRole", "sts:TagSession"]
            Principal: {AWS: !Ref AWS::AccountId}
          - !If
            - NoOtherDeployers
            - !Ref AWS::NoValue
            - {Effect: Allow, Action: ["sts:AssumeRole", "sts:TagSession"], Principal: {AWS: !Ref TrustedAccounts}}
      ManagedPolicyArns: [arn:aws:iam::aws:policy/AWSCloudFormationFullAccess]
      Policies:
        - PolicyName: deploy
          PolicyDocument:
            Version: "2012-10-17"
            Statement:
              - Effect: Allow
                Action: iam:PassRole
                Resource: !GetAtt Executor.Arn
              - Effect: Allow
                Action: s3:GetObject
                Resource: !Sub ${Assets.Arn}/*
              - Effect: Allow
                Action: [ssm:GetParameter, ssm:GetParameters]
                Resource: !Sub arn:aws:ssm:${AWS::Region}:${AWS::AccountId}:parameter${Version}
              - !If
                - DefaultKey
                - !Ref AWS::NoValue
                - Effect: Allow
                  Action: kms:Decrypt
                  Resource: !Sub arn:aws:kms:${AWS::Region}:${AWS::AccountId}:key/${FileAssetsBucketKmsKeyId}

  # The CLI looks up VPCs, images and deployed templates as this role.
  Reader:
    Type: AWS::IAM::Role
    Properties:
      RoleName: !Sub cdk-${Qualifier}-lookup-role-${AWS::AccountId}-${AWS::Region}
      Tags: [{Key: "aws-cdk:bootstrap-role", Value: lookup}]
      AssumeRolePolicyDocument:
        Version: "2012-10-17"
        Statement:
          - Effect: Allow
            Action: ["sts:AssumeRole", "sts:TagSession"]
            Principal: {AWS: !Ref AWS::AccountId}
          - !If
            - NoOtherDeployers
            - !Ref AWS::NoValue
            - {Effect: Allow, Action: ["sts:AssumeRole", "sts:TagSession"], Principal: {AWS: !Ref TrustedAccounts}}
          - !If
            - NoOtherReaders
            - !Ref AWS::NoValue
            - Effect: Allow
              Action: ["sts:AssumeRole", "sts:TagSession"]
              Principal: {AWS: !Ref TrustedAccountsForLookup}
      ManagedPolicyArns: [arn:aws:iam::aws:policy/ReadOnlyAccess]
      Policies:
        - PolicyName: no-secrets
          PolicyDocument:
            Version: "2012-10-17"
            Statement: [{Effect: Deny, Action: "kms:Decrypt", Resource: "*"}]

  # CloudFormation manages the resources of stacks as this role.
  Executor:
    Type: AWS::IAM::Role
    Properties:
      RoleName: !Sub cdk-${Qualifier}-cfn-exec-role-${AWS::AccountId}-${AWS::Region}
      AssumeRolePolicyDocument:
        Version: "2012-10-17"
        Statement: [{Effect: Allow, Action: "sts:AssumeRole", Principal: {Service: cloudformation.amazonaws.com}}]
      ManagedPolicyArns: !If
        - DefaultPolicies
        - [arn:aws:iam::aws:policy/AdministratorAccess]
        - !Ref CloudFormationExecutionPolicies
      PermissionsBoundary: !If
        - NoBoundary
        - !Ref AWS::NoValue
        - !Sub arn:aws:iam::${AWS::AccountId}:policy/${InputPermissionsBoundary}

  # Apps and the CLI refuse to deploy if this is below the version of the CDK's own template that they need.
  Version:
    Type: AWS::SSM::Parameter
    Properties:
      Name: !Sub /cdk-bootstrap/${Qualifier}/version
      Type: String
      Value: "34"

Outputs:
  BootstrapVersion:
    Value: "34" # the CLI reads it from the template, so it cannot refer to the parameter
  BucketName:
    Value: !Ref Assets
  BucketDomainName:
    Value: !GetAtt Assets.RegionalDomainName
