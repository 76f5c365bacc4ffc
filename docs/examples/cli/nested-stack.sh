# shellcheck shell=bash
# Reuse a template as a nested stack. docs/use/examples.md explains how to run this script.
set -e

await() {
  until aws cloudformation describe-stacks --stack-name "$1" --query 'Stacks[0].StackStatus' | grep -v PROGRESS
  do sleep 1; done
}

cat >topic.yaml <<'END'
Parameters:
  Team: {Type: String, Default: blue}
Resources:
  Topic:
    Type: AWS::SNS::Topic
    Properties:
      TopicName: !Sub example-${Team}
      DisplayName: !Ref Team
Outputs:
  Name: {Value: !GetAtt Topic.TopicName}
END

# A resource of the type AWS::CloudFormation::Stack creates a stack from another template. Its parent updates, rolls
# back and deletes it.
cat >site.yaml <<'END'
Resources:
  Backend:
    Type: AWS::CloudFormation::Stack
    Properties:
      TemplateURL: https://example-templates.s3.amazonaws.com/topic.yaml
      Parameters: {Team: backend}
Outputs:
  Topic: {Value: !GetAtt Backend.Outputs.Name}
END

# Although the URL has AWS's host name, eucad reads the template from its own bucket.
aws s3 mb s3://example-templates >/dev/null
aws s3 cp --quiet topic.yaml s3://example-templates/
aws cloudformation create-stack --stack-name example-site --template-body file://site.yaml >/dev/null
await example-site
aws cloudformation describe-stacks --stack-name example-site --query 'Stacks[0].Outputs[].[OutputKey,OutputValue]'

aws cloudformation delete-stack --stack-name example-site
while aws cloudformation describe-stacks --stack-name example-site >/dev/null 2>&1; do sleep 1; done
aws s3 rb s3://example-templates --force >/dev/null
rm topic.yaml site.yaml
