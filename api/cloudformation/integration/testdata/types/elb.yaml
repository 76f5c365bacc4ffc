Parameters:
  Version: {Type: String}
  ImageId: {Type: String}
Conditions:
  V1: !Equals [!Ref Version, 1]
  V3: !Equals [!Ref Version, 3]
Resources:
  Vpc:
    Type: AWS::EC2::VPC
    Properties: {CidrBlock: 10.0.0.0/16}
  A:
    Type: AWS::EC2::Subnet
    Properties: {VpcId: !Ref Vpc, CidrBlock: 10.0.1.0/24, AvailabilityZone: test-1a}
  B:
    Type: AWS::EC2::Subnet
    Properties: {VpcId: !Ref Vpc, CidrBlock: 10.0.2.0/24, AvailabilityZone: test-1b}
  Zone:
    Type: AWS::Route53::HostedZone
    Properties: {Name: example.org}
  Certificate:
    Type: AWS::CertificateManager::Certificate
    Properties:
      DomainName: a.example.org
      KeyAlgorithm: EC_prime256v1
      DomainValidationOptions: [{DomainName: a.example.org, HostedZoneId: !Ref Zone}]
  Other:
    Type: AWS::CertificateManager::Certificate
    Properties:
      DomainName: b.example.org
      KeyAlgorithm: EC_prime256v1
      DomainValidationOptions: [{DomainName: b.example.org, HostedZoneId: !Ref Zone}]
  Gateway: {Type: AWS::EC2::InternetGateway}
  Attachment:
    Type: AWS::EC2::VPCGatewayAttachment
    Properties: {VpcId: !Ref Vpc, InternetGatewayId: !Ref Gateway}
  Firewall:
    Type: AWS::EC2::SecurityGroup
    Properties: {GroupDescription: balancer, VpcId: !Ref Vpc}
  Instance:
    Type: AWS::EC2::Instance
    Properties: {ImageId: !Ref ImageId, InstanceType: t3.micro, SubnetId: !Ref A}
  Balancer:
    Type: AWS::ElasticLoadBalancing::LoadBalancer
    DependsOn: Attachment
    Properties:
      LoadBalancerName: !If [V3, second, first]
      Subnets: [!If [V1, !Ref A, !Ref B]]
      SecurityGroups: !If [V1, [!Ref Firewall], !Ref AWS::NoValue]
      Instances: !If [V1, [!Ref Instance], !Ref AWS::NoValue]
      CrossZone: !If [V1, true, !Ref AWS::NoValue]
      ConnectionDrainingPolicy: !If [V1, {Enabled: true, Timeout: 5}, !Ref AWS::NoValue]
      ConnectionSettings: {IdleTimeout: !If [V1, 30, 90]}
      HealthCheck: !If
        - V1
        - {Target: "HTTP:80/", Interval: 10, Timeout: 5, HealthyThreshold: 2, UnhealthyThreshold: 3}
        - !Ref AWS::NoValue
      AppCookieStickinessPolicy: !If [V1, [{PolicyName: app, CookieName: session}], !Ref AWS::NoValue]
      LBCookieStickinessPolicy: [{PolicyName: cookie, CookieExpirationPeriod: !If [V1, 60, 120]}]
      Listeners:
        - {Protocol: http, LoadBalancerPort: 80, InstancePort: !If [V1, 80, 8080], PolicyNames: [cookie]}
        - {Protocol: TCP, LoadBalancerPort: !If [V1, 25, 26], InstancePort: 25}
        - Protocol: HTTPS
          LoadBalancerPort: 443
          InstancePort: 80
          SSLCertificateId: !If [V1, !Ref Certificate, !Ref Other]
          PolicyNames: !If [V1, [app], !Ref AWS::NoValue]
      Policies:
        - PolicyName: tls
          PolicyType: SSLNegotiationPolicyType
          Attributes: [{Name: Reference-Security-Policy, Value: ELBSecurityPolicy-TLS-1-2-2017-01}]
          LoadBalancerPorts: [443]
        - !If
          - V1
          - PolicyName: proxy
            PolicyType: ProxyProtocolPolicyType
            Attributes: [{Name: ProxyProtocol, Value: true}]
            InstancePorts: [25]
          - !Ref AWS::NoValue
      Tags: [{Key: !If [V1, first, second], Value: x}]
