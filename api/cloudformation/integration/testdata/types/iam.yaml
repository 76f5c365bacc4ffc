Parameters:
  Version: {Type: String}
Conditions:
  V1: !Equals [!Ref Version, "1"]
  V3: !Equals [!Ref Version, "3"]
Resources:
  Boundary:
    Type: AWS::IAM::ManagedPolicy
    Properties:
      PolicyDocument: {Version: 2012-10-17, Statement: [{Effect: Allow, Action: "*", Resource: "*"}]}
  Role:
    Type: AWS::IAM::Role
    Properties:
      Path: !If [V3, /new/, !Ref AWS::NoValue]
      Description: !If [V1, first, !Ref AWS::NoValue]
      MaxSessionDuration: !If [V1, 7200, !Ref AWS::NoValue]
      PermissionsBoundary: !If [V1, !Ref Boundary, ""]
      AssumeRolePolicyDocument:
        Version: 2012-10-17
        Statement:
          - {Effect: Allow, Action: sts:AssumeRole, Principal: !If [V1, {Service: [ec2.amazonaws.com]}, {AWS: !Ref AWS::AccountId}]}
      ManagedPolicyArns: !If [V1, [arn:aws:iam::aws:policy/ReadOnlyAccess], [arn:aws:iam::aws:policy/AdministratorAccess]]
      Policies:
        - PolicyName: kept
          PolicyDocument: {Version: 2012-10-17, Statement: [{Effect: Allow, Action: s3:GetObject, Resource: !Sub "arn:aws:s3:::a b+${Version}"}]}
        - PolicyName: !Sub renamed-${Version}
          PolicyDocument: {Version: 2012-10-17, Statement: {Effect: Deny, Action: "iam:*", Resource: "*"}}
      Tags: [{Key: !Sub "Key${Version}", Value: a}, {Key: Version, Value: !Ref Version}]
  Spare:
    Type: AWS::IAM::Role
    Properties:
      AssumeRolePolicyDocument: '{"Statement": [{"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"Service": "ec2.amazonaws.com"}}]}'
  Profile:
    Type: AWS::IAM::InstanceProfile
    Properties:
      Path: !If [V3, /new/, /]
      Roles: [!If [V1, !Ref Spare, !Ref Role]]
  Group:
    Type: AWS::IAM::Group
    Properties:
      GroupName: !If [V3, new, old]
      Path: !If [V1, /first/, !Ref AWS::NoValue]
      ManagedPolicyArns: !If [V1, [!Ref Boundary], !Ref AWS::NoValue]
  Team: {Type: AWS::IAM::Group}
  User:
    Type: AWS::IAM::User
    Properties:
      UserName: !If [V3, ben, ann]
      Path: !Sub /v${Version}/
      Groups: !If [V1, [], [!Ref Group]]
      PermissionsBoundary: !If [V1, !Ref AWS::NoValue, !Ref Boundary]
      Tags: !If [V1, [{Key: a, Value: b}], !Ref AWS::NoValue]
  Addition:
    Type: AWS::IAM::UserToGroupAddition
    Properties: {GroupName: !Ref Team, Users: [!Ref User]}
  Key:
    Type: AWS::IAM::AccessKey
    Properties: {UserName: !Ref User, Serial: !If [V3, 2, 1], Status: !If [V1, Inactive, !Ref AWS::NoValue]}
  Device:
    Type: AWS::IAM::VirtualMFADevice
    Properties: {Users: !If [V1, [], [!Ref User]], Tags: [{Key: a, Value: b}]}
  Managed:
    Type: AWS::IAM::ManagedPolicy
    Properties:
      Description: !If [V3, new, old]
      PolicyDocument:
        Version: 2012-10-17
        Statement: [{Effect: Allow, Action: sqs:SendMessage, Resource: !Sub "arn:aws:sqs:*:*:v${Version}"}]
      Roles: [!If [V1, !Ref Role, !Ref Spare]]
      Users: !If [V1, [!Ref User], !Ref AWS::NoValue]
      Groups: [!Ref Group]
  Policy:
    Type: AWS::IAM::Policy
    Properties:
      PolicyName: !If [V3, renamed, shared]
      PolicyDocument:
        Version: 2012-10-17
        Statement: [{Effect: Allow, Action: sns:Publish, Resource: !Sub "arn:aws:sns:*:*:v${Version}"}]
      Roles: !If [V1, [!Ref Role, !Ref Spare], [!Ref Role]]
      Users: [!Ref User]
      Groups: !If [V1, !Ref AWS::NoValue, [!Ref Group]]
  RolePolicy:
    Type: AWS::IAM::RolePolicy
    Properties:
      RoleName: !Ref Role
      PolicyName: own
      PolicyDocument: {Version: 2012-10-17, Statement: [{Sid: !Sub "V${Version}", Effect: Deny, Action: "kms:*", Resource: "*"}]}
  UserPolicy:
    Type: AWS::IAM::UserPolicy
    Properties:
      UserName: !Ref User
      PolicyName: own
      PolicyDocument: {Version: 2012-10-17, Statement: [{Sid: !Sub "V${Version}", Effect: Deny, Action: "kms:*", Resource: "*"}]}
  GroupPolicy:
    Type: AWS::IAM::GroupPolicy
    Properties:
      GroupName: !Ref Group
      PolicyName: own
      PolicyDocument: {Version: 2012-10-17, Statement: [{Sid: !Sub "V${Version}", Effect: Deny, Action: "kms:*", Resource: "*"}]}
  Provider:
    Type: AWS::IAM::OIDCProvider
    Properties:
      Url: !If [V3, "https://new.test", "https://old.test"]
      ClientIdList: [kept, !Sub "v${Version}"]
      ThumbprintList: !If [V1, [6938fd4d98bab03faadb97b34396831e3780aea1], !Ref AWS::NoValue]
      Tags: [{Key: Version, Value: !Ref Version}]
  Linked:
    Type: AWS::IAM::ServiceLinkedRole
    Properties:
      AWSServiceName: autoscaling.amazonaws.com
      CustomSuffix: !If [V3, new, old]
      Description: !If [V1, first, !Ref AWS::NoValue]
  Certificate:
    Type: AWS::IAM::ServerCertificate
    Properties:
      ServerCertificateName: !If [V3, new, old]
      Path: !If [V1, /first/, !Ref AWS::NoValue]
      Tags: [{Key: Version, Value: !Ref Version}]
      # Self-signed for stack.test, and used only here.
      CertificateBody: |
        -----BEGIN CERTIFICATE-----
        MIIBMzCB2qADAgECAgEBMAoGCCqGSM49BAMCMBUxEzARBgNVBAMTCnN0YWNrLnRl
        c3QwIBcNOTkwMTAxMDAwMDAwWhgPMjA5OTAxMDEwMDAwMDBaMBUxEzARBgNVBAMT
        CnN0YWNrLnRlc3QwWTATBgcqhkjOPQIBBggqhkjOPQMBBwNCAAQAdqHVSJp7vGFY
        XW/h4i5ulZ6cb6INufjFSurT6RttzJ6BSkTEhc1uTIvpNqs1YaVYqBL+cvgdNXV8
        JM8JW9zboxkwFzAVBgNVHREEDjAMggpzdGFjay50ZXN0MAoGCCqGSM49BAMCA0gA
        MEUCIFnYT2fVaiRu/TKLVV9Kc8DsVTorGMA9JoWC1UYLZr/hAiEAkRt8IO+mVEMW
        U2zptFoJ7CNzT9e0VjzIUxQQFp3H4FE=
        -----END CERTIFICATE-----
      PrivateKey: |
        -----BEGIN PRIVATE KEY-----
        MIGHAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBG0wawIBAQQgt6V9so9lgOji+PwE
        mv08WLfpzMvfcxDAhgfW1LmxznGhRANCAAQAdqHVSJp7vGFYXW/h4i5ulZ6cb6IN
        ufjFSurT6RttzJ6BSkTEhc1uTIvpNqs1YaVYqBL+cvgdNXV8JM8JW9zb
        -----END PRIVATE KEY-----
