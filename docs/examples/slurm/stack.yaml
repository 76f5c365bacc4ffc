Description: >-
  Lets a Slurm controller launch and terminate on-demand compute nodes, and nothing else.

Parameters:
  Image:
    Type: AWS::EC2::Image::Id
    Description: Debian with cloud-init, munge, python3-boto3, and the controller's version of slurmd.
  InstanceType:
    Type: String
    Default: c5.large
    Description: It must have the CPUs and memory of the nodes in slurm.conf.
  Vpc:
    Type: AWS::EC2::VPC::Id
    Description: It needs a route to the site network, and the tag eucad:aws-names.
  Subnet:
    Type: AWS::EC2::Subnet::Id
  SiteRange:
    Type: String
    Description: The CIDR block of the controller, the login nodes and the other compute nodes.
  Controller:
    Type: String
    AllowedPattern: "[0-9A-Za-z.:-]+"
    Description: The address of slurmctld.
  MungeKey:
    Type: String
    AllowedPattern: "arn:aws:secretsmanager:.+"
    Description: The ARN of the secret whose binary value is the cluster's munge.key.

Resources:
  # srun and MPI use random ports.
  Group:
    Type: AWS::EC2::SecurityGroup
    Properties:
      GroupDescription: Slurm compute nodes
      VpcId: !Ref Vpc
      SecurityGroupIngress:
        - {IpProtocol: tcp, FromPort: 1, ToPort: 65535, CidrIp: !Ref SiteRange}

  BetweenNodes:
    Type: AWS::EC2::SecurityGroupIngress
    Properties:
      GroupId: !Ref Group
      IpProtocol: "-1"
      SourceSecurityGroupId: !Ref Group

  NodeRole:
    Type: AWS::IAM::Role
    Properties:
      AssumeRolePolicyDocument:
        Version: "2012-10-17"
        Statement:
          - {Effect: Allow, Action: "sts:AssumeRole", Principal: {Service: ec2.amazonaws.com}}
      Policies:
        - PolicyName: munge-key
          PolicyDocument:
            Version: "2012-10-17"
            Statement:
              - {Effect: Allow, Action: "secretsmanager:GetSecretValue", Resource: !Ref MungeKey}

  NodeProfile:
    Type: AWS::IAM::InstanceProfile
    Properties:
      Roles: [!Ref NodeRole]

  Template:
    Type: AWS::EC2::LaunchTemplate
    Properties:
      LaunchTemplateName: !Ref AWS::StackName
      LaunchTemplateData:
        ImageId: !Ref Image
        InstanceType: !Ref InstanceType
        IamInstanceProfile: {Arn: !GetAtt NodeProfile.Arn}
        InstanceInitiatedShutdownBehavior: terminate
        MetadataOptions: {HttpTokens: required, InstanceMetadataTags: enabled}
        NetworkInterfaces:
          - {DeviceIndex: 0, SubnetId: !Ref Subnet, Groups: [!Ref Group], AssociatePublicIpAddress: false}
        UserData:
          Fn::Base64: !Sub |
            #cloud-config
            bootcmd:
              # With the instance's role, a job could read the key, and then act as any user of the cluster.
              - ip rule add to 169.254.169.254 uidrange 1-4294967294 prohibit
            runcmd:
              - |
                set -eu
                ip rule | grep -q prohibit
                metadata=http://169.254.169.254/latest
                token=$(curl -fsS -X PUT -H X-aws-ec2-metadata-token-ttl-seconds:600 $metadata/api/token)
                name=$(curl -fsS -H "X-aws-ec2-metadata-token:$token" $metadata/meta-data/tags/instance/Name)
                hostname "$name"
                install -o munge -g munge -m 0400 /dev/null /etc/munge/munge.key
                AWS_METADATA_SERVICE_NUM_ATTEMPTS=10 python3 >/etc/munge/munge.key <<END
                import sys, boto3
                secrets = boto3.client("secretsmanager", "${AWS::Region}")
                sys.stdout.buffer.write(secrets.get_secret_value(SecretId="${MungeKey}")["SecretBinary"])
                END
                systemctl restart munge
                # Mount the cluster's file systems here.
                systemctl disable --now slurmd
                systemd-run --unit slurmd-cloud -p Delegate=yes -p LimitMEMLOCK=infinity -p Restart=on-failure \
                  -p RestartSec=5 slurmd -D -b -N "$name" --conf-server ${Controller}

  ControllerUser:
    Type: AWS::IAM::User
    Properties:
      UserName: !Sub ${AWS::StackName}-controller
      Policies:
        - PolicyName: compute-nodes
          PolicyDocument:
            Version: "2012-10-17"
            Statement:
              # A Spot instance could run on a node that eucad has borrowed from this very cluster.
              - Effect: Allow
                Action: ec2:RunInstances
                Resource: arn:aws:ec2:*:*:instance/*
                Condition:
                  ArnLike:
                    ec2:LaunchTemplate: !Sub arn:aws:ec2:*:*:launch-template/${Template}
                  StringEquals:
                    aws:RequestTag/slurm-cluster: !Ref AWS::StackName
                    ec2:InstanceMarketType: on-demand
                    ec2:InstanceType: !Ref InstanceType
              - Effect: Allow
                Action: ec2:RunInstances
                Resource:
                  - !Sub arn:aws:ec2:*:*:launch-template/${Template}
                  - !Sub arn:aws:ec2:*:*:image/${Image}
                  - !Sub arn:aws:ec2:*:*:subnet/${Subnet}
                  - !Sub arn:aws:ec2:*:*:security-group/${Group}
                  - arn:aws:ec2:*:*:volume/*
              - Effect: Allow
                Action: ec2:RunInstances
                Resource: arn:aws:ec2:*:*:network-interface/*
                Condition:
                  ArnLike:
                    ec2:Subnet: !Sub arn:aws:ec2:*:*:subnet/${Subnet}
              - Effect: Allow
                Action: iam:PassRole
                Resource: !GetAtt NodeRole.Arn
              - Effect: Allow
                Action: ec2:CreateTags
                Resource: arn:aws:ec2:*:*:instance/*
                Condition:
                  StringEquals:
                    ec2:CreateAction: RunInstances
              - Effect: Allow
                Action: ec2:TerminateInstances
                Resource: arn:aws:ec2:*:*:instance/*
                Condition:
                  StringEquals:
                    aws:ResourceTag/slurm-cluster: !Ref AWS::StackName
              - Effect: Allow
                Action: ec2:DescribeInstances
                Resource: "*"
