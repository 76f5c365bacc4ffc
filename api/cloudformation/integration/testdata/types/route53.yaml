Parameters:
  Version: {Type: String}
Conditions:
  V1: !Equals [!Ref Version, 1]
  V3: !Equals [!Ref Version, 3]
Resources:
  First:
    Type: AWS::EC2::VPC
    Properties: {CidrBlock: 10.0.0.0/16}
  Second:
    Type: AWS::EC2::VPC
    Properties: {CidrBlock: 10.1.0.0/16}
  Private:
    Type: AWS::Route53::HostedZone
    Properties:
      Name: !If [V3, second.example.net, first.example.net]
      VPCs: [{VPCId: !If [V1, !Ref First, !Ref Second], VPCRegion: !Ref AWS::Region}]
  Zone:
    Type: AWS::Route53::HostedZone
    Properties:
      Name: example.org
      HostedZoneConfig: !If [V1, {Comment: public}, !Ref AWS::NoValue]
      HostedZoneTags: [{Key: !If [V1, first, second], Value: x}]
  Check:
    Type: AWS::Route53::HealthCheck
    Properties:
      HealthCheckConfig:
        Type: !If [V3, HTTPS, HTTP]
        FullyQualifiedDomainName: www.example.org
        IPAddress: !If [V1, 192.0.2.1, !Ref AWS::NoValue]
        Port: !If [V1, 8080, !Ref AWS::NoValue]
        ResourcePath: !If [V1, /health, !Ref AWS::NoValue]
        FailureThreshold: !If [V1, 2, 5]
      HealthCheckTags: [{Key: Version, Value: !Ref Version}]
  Record:
    Type: AWS::Route53::RecordSet
    Properties:
      HostedZoneId: !Ref Zone
      Name: !If [V3, "*.example.org", WWW.example.org.]
      Type: !If [V1, CNAME, A]
      TTL: 60
      ResourceRecords: !If [V1, [example.net], [192.0.2.1, 192.0.2.2]]
  Records:
    Type: AWS::Route53::RecordSetGroup
    DependsOn: Zone
    Properties:
      HostedZoneName: example.org.
      Comment: weights
      RecordSets:
        - Name: app.example.org
          Type: A
          TTL: 30
          SetIdentifier: blue
          Weight: !If [V1, 1, 0]
          HealthCheckId: !Ref Check
          ResourceRecords: [192.0.2.3]
        - !If
          - V1
          - {Name: example.org, Type: TXT, TTL: 30, ResourceRecords: ['"hello"']}
          - {Name: example.org, Type: A, AliasTarget: {DNSName: App.example.org, HostedZoneId: !Ref Zone}}
  Certificate:
    Type: AWS::CertificateManager::Certificate
    Properties:
      DomainName: example.org
      SubjectAlternativeNames: !If [V3, [api.example.org], ["*.example.org"]]
      KeyAlgorithm: EC_prime256v1
      ValidationMethod: DNS
      CertificateTransparencyLoggingPreference: !If [V1, DISABLED, !Ref AWS::NoValue]
      DomainValidationOptions:
        - {DomainName: example.org, HostedZoneId: !Ref Zone}
        - !If [V3, {DomainName: api.example.org, HostedZoneId: !Ref Zone}, !Ref AWS::NoValue]
      Tags: [{Key: !If [V1, first, second], Value: x}]
