Parameters:
  Version: {Type: String}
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
  Fixed: # in A, the other balancer's random address could be one that Network asks for
    Type: AWS::EC2::Subnet
    Properties: {VpcId: !Ref Vpc, CidrBlock: 10.0.3.0/24, AvailabilityZone: test-1a}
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
  Firewall:
    Type: AWS::EC2::SecurityGroup
    Properties: {GroupDescription: balancer, VpcId: !Ref Vpc}
  Application:
    Type: AWS::ElasticLoadBalancingV2::LoadBalancer
    Properties:
      Scheme: internal
      Subnets: [!Ref A, !Ref B]
      SecurityGroups: !If [V1, [!Ref Firewall], !Ref AWS::NoValue]
      LoadBalancerAttributes:
        - !If [V1, {Key: idle_timeout.timeout_seconds, Value: 30}, {Key: routing.http2.enabled, Value: false}]
      Tags: [{Key: !If [V1, first, second], Value: x}]
  Web:
    Type: AWS::ElasticLoadBalancingV2::TargetGroup
    Properties:
      VpcId: !Ref Vpc
      Protocol: HTTP
      Port: !If [V3, 81, 80]
      TargetType: ip
      HealthCheckEnabled: true
      HealthCheckPath: !If [V1, /health, !Ref AWS::NoValue]
      HealthCheckIntervalSeconds: !If [V1, 10, 5]
      Matcher: !If [V1, {HttpCode: 200-299}, !Ref AWS::NoValue]
      TargetGroupAttributes: [{Key: deregistration_delay.timeout_seconds, Value: !If [V1, 5, 0]}]
      Targets: [{Id: 10.0.1.100}, {Id: !If [V1, 10.0.1.101, 10.0.2.101], Port: 8080}]
  Listener:
    Type: AWS::ElasticLoadBalancingV2::Listener
    Properties:
      LoadBalancerArn: !Ref Application
      Protocol: HTTPS
      Port: !If [V1, 443, 8443]
      Certificates: [{CertificateArn: !Ref Certificate}]
      SslPolicy: !If [V1, ELBSecurityPolicy-TLS13-1-2-2021-06, !Ref AWS::NoValue]
      MutualAuthentication: {Mode: "off"}
      DefaultActions: [{Type: forward, TargetGroupArn: !Ref Web}]
      ListenerAttributes: !If [V1, [{Key: routing.http.response.server.enabled, Value: false}], !Ref AWS::NoValue]
  Extra:
    Type: AWS::ElasticLoadBalancingV2::ListenerCertificate
    Properties:
      ListenerArn: !Ref Listener
      Certificates: [{CertificateArn: !If [V1, !Ref Other, !Ref Certificate]}]
  Rule:
    Type: AWS::ElasticLoadBalancingV2::ListenerRule
    Properties:
      ListenerArn: !Ref Listener
      Priority: !If [V1, 1, 2]
      Conditions: [!If [V1, {Field: path-pattern, Values: [/a]}, {Field: host-header, HostHeaderConfig: {Values: [a.b]}}]]
      Actions:
        - !If
          - V1
          - {Type: fixed-response, FixedResponseConfig: {StatusCode: 404}}
          - {Type: forward, ForwardConfig: {TargetGroups: [{TargetGroupArn: !Ref Web, Weight: 2}]}}
  Network:
    Type: AWS::ElasticLoadBalancingV2::LoadBalancer
    Properties:
      Name: !If [V3, second, first]
      Type: network
      Scheme: internal
      SubnetMappings:
        - {SubnetId: !Ref Fixed, PrivateIPv4Address: !If [V3, 10.0.3.51, 10.0.3.50]}
        - !If [V1, !Ref AWS::NoValue, {SubnetId: !Ref B}]
  Stream:
    Type: AWS::ElasticLoadBalancingV2::TargetGroup
    Properties:
      VpcId: !Ref Vpc
      Protocol: TCP
      Port: !If [V3, 23, 22]
      HealthCheckProtocol: !If [V1, HTTP, !Ref AWS::NoValue]
  StreamListener:
    Type: AWS::ElasticLoadBalancingV2::Listener
    Properties:
      LoadBalancerArn: !Ref Network
      Protocol: !If [V1, TLS, TCP]
      Port: 22
      Certificates: !If [V1, [{CertificateArn: !Ref Certificate}], !Ref AWS::NoValue]
      AlpnPolicy: !If [V1, [HTTP2Only], !Ref AWS::NoValue]
      DefaultActions: [{Type: forward, TargetGroupArn: !Ref Stream}]
