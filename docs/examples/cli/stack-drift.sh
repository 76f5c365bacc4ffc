# shellcheck shell=bash
# Detect drift in a stack. docs/use/examples.md explains how to run this script.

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
      TopicName: !Ref Team
      DisplayName: !Ref Team
Outputs:
  Name: {Value: !GetAtt Topic.TopicName}
END
aws cloudformation create-stack --stack-name news --template-body file://topic.yaml >/dev/null
await news

# Change the topic directly. CloudFormation does not notice that by itself.
topic=$(aws cloudformation describe-stack-resource --stack-name news --logical-resource-id Topic \
  --query StackResourceDetail.PhysicalResourceId)
aws sns set-topic-attributes --topic-arn "$topic" --attribute-name DisplayName --attribute-value green

# Compare the stack with its resources. This repairs nothing: undo the change, or update the template to match it.
run=$(aws cloudformation detect-stack-drift --stack-name news)
until aws cloudformation describe-stack-drift-detection-status --stack-drift-detection-id "$run" \
  --query DetectionStatus | grep -v PROGRESS; do sleep 1; done
aws cloudformation describe-stack-resource-drifts --stack-name news \
  --query 'StackResourceDrifts[].PropertyDifferences[].[PropertyPath,ExpectedValue,ActualValue]'

aws cloudformation delete-stack --stack-name news
while aws cloudformation describe-stacks --stack-name news >/dev/null 2>&1; do sleep 1; done
rm topic.yaml
