# A small template for the fault tests of the default tier, with a resource in each database and a nested stack.
Parameters:
  Version: {Type: String}
  NestedURL: {Type: String}
Conditions:
  Replaced: !Equals [!Ref Version, "3"]
Resources:
  Vpc:
    Type: AWS::EC2::VPC
    Properties:
      CidrBlock: !If [Replaced, 10.1.0.0/16, 10.0.0.0/16]
      Tags: [{Key: version, Value: !Ref Version}]
  Bucket:
    Type: AWS::S3::Bucket
    Properties:
      BucketName: !If [Replaced, replaced, !Ref AWS::NoValue]
      Tags: [{Key: version, Value: !Ref Version}]
  Nested:
    Type: AWS::CloudFormation::Stack
    Properties:
      TemplateURL: !Ref NestedURL
      Parameters: {Version: !Ref Version, Vpc: !Ref Vpc}
