# shellcheck shell=bash
# Detect drift in a stack. docs/use/examples.md explains how to run this script.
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
aws cloudformation create-stack --stack-name example-news --template-body file://topic.yaml >/dev/null
await example-news

# Change the topic directly. CloudFormation does not notice that by itself.
topic=$(aws cloudformation describe-stack-resource --stack-name example-news --logical-resource-id Topic \
  --query StackResourceDetail.PhysicalResourceId)
aws sns set-topic-attributes --topic-arn "$topic" --attribute-name DisplayName --attribute-value green

# Compare the stack with its resources. This repairs nothing: undo the change, or update the template to match it.
run=$(aws cloudformation detect-stack-drift --stack-name example-news)
until aws cloudformation describe-stack-drift-detection-status --stack-drift-detection-id "$run" \
  --query DetectionStatus | grep -v PROGRESS; do sleep 1; done
aws cloudformation describe-stack-resource-drifts --stack-name example-news \
  --query 'StackResourceDrifts[].PropertyDifferences[].[PropertyPath,ExpectedValue,ActualValue]'

aws cloudformation delete-stack --stack-name example-news
while aws cloudformation describe-stacks --stack-name example-news >/dev/null 2>&1; do sleep 1; done
rm topic.yaml
