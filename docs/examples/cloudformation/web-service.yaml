# docs/start/web-service.md is a tutorial for this template.
Description: >-
  Web servers behind a load balancer, in a VPC of their own. Their group follows the CPU load. A new release rolls out
  one server at a time, and rolls back if a server does not start. Optionally, the service keeps orders in PostgreSQL.

Parameters:
  Image:
    Type: AWS::EC2::Image::Id
    Description: The guest that scripts/image/tiny builds. For another image, adapt the user data.
  Release:
    Type: String
    Default: "1"
    AllowedPattern: "[0-9A-Za-z.-]+"
    Description: What the servers answer with. Changing it starts a rolling update.
  ServerPort:
    Type: Number
    Default: 80
    Description: Any other port than 80 breaks the servers. Try it to see a rollback.
  RequestsPerServer:
    Type: Number
    Default: 0
    MinValue: 0
    Description: Add servers when each gets more requests a minute than this. With 0, only the CPU load counts.
  SecondZone:
    Type: String
    Default: ""
    Description: Required if several zones have hosts of their own, because the load balancer then needs two.
  Database:
    Type: String
    Default: none
    AllowedValues: [none, postgres]
    Description: With postgres, the path /orders stores its data in a database. The cloud must have two zones.
  Runtime:
    Type: String
    Default: python3.13
    Description: The Python that runs the code of /orders. The command eucad pack list shows which ones the cloud has.

Conditions:
  HasDatabase: !Equals [!Ref Database, postgres]
  CountRequests: !Not [!Equals [!Ref RequestsPerServer, "0"]]
  TwoZones: !Not [!Equals [!Ref SecondZone, ""]]

Resources:
  Vpc:
    Type: AWS::EC2::VPC
    Properties:
      CidrBlock: 10.40.0.0/16
      EnableDnsHostnames: true

  Gateway:
    Type: AWS::EC2::InternetGateway

  Attachment:
    Type: AWS::EC2::VPCGatewayAttachment
    Properties:
      VpcId: !Ref Vpc
      InternetGatewayId: !Ref Gateway

  Routes:
    Type: AWS::EC2::RouteTable
    Properties:
      VpcId: !Ref Vpc

  DefaultRoute:
    Type: AWS::EC2::Route
    DependsOn: Attachment
    Properties:
      RouteTableId: !Ref Routes
      DestinationCidrBlock: 0.0.0.0/0
      GatewayId: !Ref Gateway

  FirstSubnet:
    Type: AWS::EC2::Subnet
    Properties:
      VpcId: !Ref Vpc
      CidrBlock: 10.40.1.0/24
      AvailabilityZone: !Select [0, !GetAZs ""]

  FirstRoutes:
    Type: AWS::EC2::SubnetRouteTableAssociation
    Properties:
      SubnetId: !Ref FirstSubnet
      RouteTableId: !Ref Routes

  SecondSubnet:
    Type: AWS::EC2::Subnet
    Condition: TwoZones
    Properties:
      VpcId: !Ref Vpc
      CidrBlock: 10.40.2.0/24
      AvailabilityZone: !Ref SecondZone

  SecondRoutes:
    Type: AWS::EC2::SubnetRouteTableAssociation
    Condition: TwoZones
    Properties:
      SubnetId: !Ref SecondSubnet
      RouteTableId: !Ref Routes

  PublicAccess:
    Type: AWS::EC2::SecurityGroup
    Properties:
      GroupDescription: HTTP from anywhere
      VpcId: !Ref Vpc
      SecurityGroupIngress:
        - {IpProtocol: tcp, FromPort: 80, ToPort: 80, CidrIp: 0.0.0.0/0}

  PrivateAccess:
    Type: AWS::EC2::SecurityGroup
    Properties:
      GroupDescription: HTTP from the VPC
      VpcId: !Ref Vpc
      SecurityGroupIngress:
        - {IpProtocol: tcp, FromPort: 80, ToPort: 80, CidrIp: !GetAtt Vpc.CidrBlock}

  # The servers have no public addresses, and send their signals here.
  Endpoint:
    Type: AWS::EC2::VPCEndpoint
    Properties:
      VpcId: !Ref Vpc
      VpcEndpointType: Interface
      ServiceName: !Sub com.amazonaws.${AWS::Region}.cloudformation
      SubnetIds: [!Ref FirstSubnet]
      SecurityGroupIds: [!Ref PrivateAccess]

  Balancer:
    Type: AWS::ElasticLoadBalancingV2::LoadBalancer
    DependsOn: DefaultRoute
    Properties:
      Subnets: [!Ref FirstSubnet, !If [TwoZones, !Ref SecondSubnet, !Ref AWS::NoValue]]
      SecurityGroups: [!Ref PublicAccess]

  Targets:
    Type: AWS::ElasticLoadBalancingV2::TargetGroup
    Properties:
      VpcId: !Ref Vpc
      Protocol: HTTP
      Port: 80
      HealthCheckIntervalSeconds: 5
      HealthCheckTimeoutSeconds: 4
      HealthyThresholdCount: 2

  Listener:
    Type: AWS::ElasticLoadBalancingV2::Listener
    Properties:
      LoadBalancerArn: !Ref Balancer
      Protocol: HTTP
      Port: 80
      DefaultActions:
        - {Type: forward, TargetGroupArn: !Ref Targets}

  Template:
    Type: AWS::EC2::LaunchTemplate
    Properties:
      LaunchTemplateData:
        ImageId: !Ref Image
        InstanceType: t2.nano
        SecurityGroupIds: [!Ref PrivateAccess]
        Monitoring: {Enabled: true}
        UserData:
          Fn::Base64: !Sub
            - |
              #!/bin/sh
              id=$(imds meta-data/instance-id)
              mkdir /www
              echo "${Release} $id" >/www/index.html
              httpd -p ${ServerPort} -h /www >/dev/null 2>&1
              wget -qO- http://127.0.0.1/ && status=SUCCESS || status=FAILURE

              # This is the call of cfn-signal, which the image lacks. The identity document authenticates it.
              document=$(imds dynamic/instance-identity/document | base64 | tr -d '\n')
              signature=$(imds dynamic/instance-identity/signature | tr -d '\n')
              query="Action=SignalResource&Version=2010-05-15&StackName=${AWS::StackName}&LogicalResourceId=Servers"
              for _ in 1 2 3 4 5; do
                timeout 20 wget -qO- --header "Authorization: CFN_V1 $document:$signature" \
                  "http://${Host}/?$query&UniqueId=$id&Status=$status" && break
                sleep 5
              done
            - Host: !Select [1, !Split [":", !Select [0, !GetAtt Endpoint.DnsEntries]]]

  # It has no DesiredCapacity, which each update would set again. The timeouts and the grace period allow for emulated
  # guests on a busy machine. A server that fails its own test signals that at once.
  Servers:
    Type: AWS::AutoScaling::AutoScalingGroup
    DependsOn: Listener
    CreationPolicy:
      ResourceSignal: {Count: 2, Timeout: PT15M}
    UpdatePolicy:
      AutoScalingRollingUpdate:
        MinInstancesInService: 2
        WaitOnResourceSignals: true
        PauseTime: PT15M
        SuspendProcesses: [AlarmNotification, AZRebalance, HealthCheck, ReplaceUnhealthy, ScheduledActions]
    Properties:
      MinSize: "2"
      MaxSize: "4"
      LaunchTemplate:
        LaunchTemplateId: !Ref Template
        Version: !GetAtt Template.LatestVersionNumber
      VPCZoneIdentifier: [!Ref FirstSubnet, !If [TwoZones, !Ref SecondSubnet, !Ref AWS::NoValue]]
      TargetGroupARNs: [!Ref Targets]
      HealthCheckType: ELB
      HealthCheckGracePeriod: 600
      DefaultInstanceWarmup: 30

  Scaling:
    Type: AWS::AutoScaling::ScalingPolicy
    Properties:
      AutoScalingGroupName: !Ref Servers
      PolicyType: TargetTrackingScaling
      TargetTrackingConfiguration:
        PredefinedMetricSpecification: {PredefinedMetricType: ASGAverageCPUUtilization}
        TargetValue: 60

  RequestScaling:
    Type: AWS::AutoScaling::ScalingPolicy
    Condition: CountRequests
    Properties:
      AutoScalingGroupName: !Ref Servers
      PolicyType: TargetTrackingScaling
      TargetTrackingConfiguration:
        PredefinedMetricSpecification:
          PredefinedMetricType: ALBRequestCountPerTarget
          ResourceLabel: !Sub ${Balancer.LoadBalancerFullName}/${Targets.TargetGroupFullName}
        TargetValue: !Ref RequestsPerServer

  # A subnet group needs subnets in two zones, so that the database can get a standby.
  SpareSubnet:
    Type: AWS::EC2::Subnet
    Condition: HasDatabase
    Properties:
      VpcId: !Ref Vpc
      CidrBlock: 10.40.3.0/24
      AvailabilityZone: !Select [1, !GetAZs ""]

  DatabaseSubnets:
    Type: AWS::RDS::DBSubnetGroup
    Condition: HasDatabase
    Properties:
      DBSubnetGroupDescription: For the orders
      SubnetIds: [!Ref FirstSubnet, !Ref SpareSubnet]

  DatabaseClients:
    Type: AWS::EC2::SecurityGroup
    Condition: HasDatabase
    Properties:
      GroupDescription: Its members may connect to the database
      VpcId: !Ref Vpc

  DatabaseAccess:
    Type: AWS::EC2::SecurityGroup
    Condition: HasDatabase
    Properties:
      GroupDescription: PostgreSQL from its clients
      VpcId: !Ref Vpc
      SecurityGroupIngress:
        - {IpProtocol: tcp, FromPort: 5432, ToPort: 5432, SourceSecurityGroupId: !Ref DatabaseClients}

  # It has no DeletionPolicy, so its deletion leaves a final snapshot. Secrets Manager keeps its password.
  Orders:
    Type: AWS::RDS::DBInstance
    Condition: HasDatabase
    Properties:
      Engine: postgres
      DBInstanceClass: db.t3.micro
      AllocatedStorage: "20"
      DBName: shop
      MasterUsername: shop
      ManageMasterUserPassword: true
      DBSubnetGroupName: !Ref DatabaseSubnets
      VPCSecurityGroups: [!Ref DatabaseAccess]

  OrdersRole:
    Type: AWS::IAM::Role
    Condition: HasDatabase
    Properties:
      AssumeRolePolicyDocument:
        Version: "2012-10-17"
        Statement:
          - {Effect: Allow, Action: sts:AssumeRole, Principal: {Service: lambda.amazonaws.com}}
      ManagedPolicyArns: [arn:aws:iam::aws:policy/service-role/AWSLambdaVPCAccessExecutionRole]
      Policies:
        - PolicyName: password
          PolicyDocument:
            Version: "2012-10-17"
            Statement:
              - Effect: Allow
                Action: secretsmanager:GetSecretValue
                Resource: !GetAtt Orders.MasterUserSecret.SecretArn

  OrdersLog:
    Type: AWS::Logs::LogGroup
    Condition: HasDatabase
    Properties:
      RetentionInDays: 7

  # The servers' image has no client for PostgreSQL, so a function serves /orders.
  OrdersCode:
    Type: AWS::Lambda::Function
    Condition: HasDatabase
    Properties:
      Runtime: !Ref Runtime
      Handler: index.handler
      Role: !GetAtt OrdersRole.Arn
      MemorySize: 256
      Timeout: 50
      LoggingConfig: {LogGroup: !Ref OrdersLog}
      VpcConfig:
        SubnetIds: [!Ref FirstSubnet]
        SecurityGroupIds: [!Ref DatabaseClients]
      Environment:
        Variables:
          HOST: !GetAtt Orders.Endpoint.Address
          SECRET: !GetAtt Orders.MasterUserSecret.SecretArn
      Code:
        ZipFile: |
          import base64, hashlib, hmac, json, os, secrets, socket, ssl, struct
          import boto3

          vault = boto3.client("secretsmanager")
          tls = ssl.create_default_context()


          def handler(event, context):
              item = event.get("body") or ""
              if event.get("isBase64Encoded"):
                  item = base64.b64decode(item).decode(errors="replace")
              adds = event["httpMethod"] == "POST"
              if adds and not (0 < len(item) <= 100 and item.isprintable()):
                  return answer(400, [["Send the name of an item, with at most 100 characters."]])
              # Each request reads the password and resolves the name, so it follows a rotation and a failover.
              login = json.loads(vault.get_secret_value(SecretId=os.environ["SECRET"])["SecretString"])
              with Postgres(os.environ["HOST"], "shop", login["username"], login["password"]) as db:
                  db.run("CREATE TABLE IF NOT EXISTS orders (id serial PRIMARY KEY, item text NOT NULL)")
                  if adds:
                      return answer(201, db.run("INSERT INTO orders (item) VALUES ($1) RETURNING id, item", item))
                  return answer(200, db.run("SELECT id, item FROM orders ORDER BY id"))


          def answer(status, rows):
              return {"statusCode": status, "headers": {"Content-Type": "text/plain; charset=utf-8"},
                      "body": "".join(" ".join(row) + "\n" for row in rows)}


          class Postgres:
              """A minimal client. A function from a ZIP file would bring a driver, such as psycopg, instead."""

              def __init__(self, host, database, user, password):
                  plain = socket.create_connection((host, 5432), timeout=20)
                  plain.sendall(struct.pack("!ii", 8, 80877103))  # asks for TLS
                  plain.recv(1)
                  self.socket = tls.wrap_socket(plain, server_hostname=host)
                  self.reader = self.socket.makefile("rb")
                  self.send(b"", b"\0\3\0\0" + f"user\0{user}\0database\0{database}\0\0".encode())
                  self.receive()
                  first = "n=,r=" + secrets.token_hex()  # SCRAM, as in RFC 5802
                  self.send(b"p", b"SCRAM-SHA-256\0" + struct.pack("!i", len(first) + 3) + f"n,,{first}".encode())
                  challenge = self.receive()[1][4:].decode()
                  nonce, salt, rounds = (part[2:] for part in challenge.split(","))
                  salted = hashlib.pbkdf2_hmac("sha256", password.encode(), base64.b64decode(salt), int(rounds))
                  key, last = hmac.digest(salted, b"Client Key", "sha256"), "c=biws,r=" + nonce
                  signed = hmac.digest(hashlib.sha256(key).digest(), f"{first},{challenge},{last}".encode(), "sha256")
                  self.send(b"p", last.encode() + b",p=" + base64.b64encode(bytes(a ^ b for a, b in zip(key, signed))))
                  self.rows()

              def __enter__(self):
                  return self

              def __exit__(self, *error):
                  with self.socket, self.reader:
                      self.send(b"X", b"")

              def send(self, kind, body):
                  self.socket.sendall(kind + struct.pack("!i", len(body) + 4) + body)

              def receive(self):
                  kind, size = struct.unpack("!ci", self.reader.read(5))
                  body = self.reader.read(size - 4)
                  if kind == b"E":
                      raise RuntimeError(body.replace(b"\0", b" ").decode())
                  return kind, body

              def run(self, sql, *values):
                  values = [struct.pack("!i", len(v)) + v for v in map(str.encode, values)]
                  self.send(b"P", b"\0" + sql.encode() + b"\0\0\0")  # parse, bind, execute and commit
                  self.send(b"B", b"\0\0\0\0" + struct.pack("!h", len(values)) + b"".join(values) + b"\0\0")
                  self.send(b"E", b"\0\0\0\0\0")
                  self.send(b"S", b"")
                  return self.rows()

              def rows(self):
                  rows = []
                  while (message := self.receive())[0] != b"Z":
                      if message[0] == b"D":
                          rest, row = message[1][2:], []
                          while rest:
                              end = 4 + max(struct.unpack_from("!i", rest)[0], 0)
                              row.append(rest[4:end].decode())
                              rest = rest[end:]
                          rows.append(row)
                  return rows

  OrdersPermission:
    Type: AWS::Lambda::Permission
    Condition: HasDatabase
    Properties:
      FunctionName: !Ref OrdersCode
      Action: lambda:InvokeFunction
      Principal: elasticloadbalancing.amazonaws.com
      SourceArn: !Sub arn:aws:elasticloadbalancing:${AWS::Region}:${AWS::AccountId}:targetgroup/*

  OrdersTargets:
    Type: AWS::ElasticLoadBalancingV2::TargetGroup
    Condition: HasDatabase
    DependsOn: OrdersPermission
    Properties:
      TargetType: lambda
      Targets: [{Id: !GetAtt OrdersCode.Arn}]

  OrdersRule:
    Type: AWS::ElasticLoadBalancingV2::ListenerRule
    Condition: HasDatabase
    Properties:
      ListenerArn: !Ref Listener
      Priority: 1
      Conditions: [{Field: path-pattern, Values: [/orders]}]
      Actions:
        - {Type: forward, TargetGroupArn: !Ref OrdersTargets}

Outputs:
  URL:
    Value: !Sub http://${Balancer.DNSName}/
  Group:
    Value: !Ref Servers
  Database:
    Condition: HasDatabase
    Value: !Ref Orders
