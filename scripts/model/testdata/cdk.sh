# shellcheck shell=bash disable=SC2154 # TestCDK sets eucad
# Runs the function that its argument names, as the command of eucad sim, in a copy of docs/examples/cdk.
set -euo pipefail
export HOME=$PWD TMPDIR=$PWD NO_COLOR=1 AWS_EC2_METADATA_DISABLED=true
export CDK_DISABLE_CLI_TELEMETRY=true CDK_DISABLE_VERSION_CHECK=true

cdk() { "$HOME/node_modules/.bin/cdk" --no-notices "$@"; }
deploy() { cdk deploy --require-approval never --progress events "$@"; }
aws() { command aws --endpoint-url "$AWS_ENDPOINT_URL" --output text "$@"; }

fail() {
	printf 'FAIL: %s\n' "$@"
	"$eucad" audit --failed | tail -n 15
	exit 1
}

# expect STATUS PATTERN COMMAND… also fails if the CDK has to fall back from a role or a change set.
expect() {
	local status=0
	echo "${SECONDS}s: ${*:3}"
	"${@:3}" >output 2>&1 || status=$?
	if [ "$status" != "$1" ] || ! grep -Pzq "(?s)$2" output || grep -Eiq 'Proceeding anyway|could not create a change set' output; then
		fail "status $status, want $1 and $2" "$(cat output)"
	fi
}

same() { [ "$2" = "$3" ] || fail "$1 differ" "$2" "$3"; }

stack_status() { aws cloudformation describe-stacks --stack-name Web --query 'Stacks[].StackStatus'; }

# servers prints each instance of the group with the line of its user data that has the release.
servers() {
	for id in $(aws autoscaling describe-auto-scaling-instances --query 'sort(AutoScalingInstances[].InstanceId)'); do
		echo "$id $(aws ec2 describe-instance-attribute --instance-id "$id" --attribute userData --query UserData.Value |
			base64 -d | grep -o 'Release [0-9]*')"
	done
}

wait_healthy() {
	local group
	group=$(aws elbv2 describe-target-groups --query 'TargetGroups[].TargetGroupArn')
	for _ in $(seq 60); do
		[ "$(aws elbv2 describe-target-health --target-group-arn "$group" \
			--query 'TargetHealthDescriptions[].TargetHealth.State')" != $'healthy\thealthy' ] || return 0
		sleep 1
	done
	fail "the balancer does not have two healthy targets"
}

inventory() {
	aws ec2 describe-vpcs --query 'Vpcs[].VpcId'
	aws ec2 describe-internet-gateways --query 'InternetGateways[].InternetGatewayId'
	aws ec2 describe-addresses
	aws ec2 describe-network-interfaces
	aws ec2 describe-volumes
	aws ec2 describe-launch-templates
	aws ec2 describe-instances --query "Reservations[].Instances[?State.Name!='terminated'].InstanceId[]"
	aws autoscaling describe-auto-scaling-groups
	aws cloudwatch describe-alarms
	aws elbv2 describe-load-balancers
	aws elbv2 describe-target-groups
	aws iam list-roles --query "Roles[?Path=='/'].RoleName"
	aws iam list-instance-profiles
	aws cloudformation describe-stacks --query 'Stacks[].StackName'
}

life_cycle() {
	local before first second
	before=$(inventory)
	expect 0 '\[\+\] AWS::AutoScaling::AutoScalingGroup' cdk diff --method change-set
	expect 0 'Web\.Url = http://' deploy
	wait_healthy
	first=$(servers)
	same "the releases" "$(cut -d' ' -f2- <<<"$first")" $'Release 1\nRelease 1'
	expect 0 'There were no differences' cdk diff --method change-set --fail
	expect 0 'no changes' deploy --force

	expect 1 '\[~\] AWS::EC2::LaunchTemplate.*Release 2' cdk diff --method change-set --fail --context release=2
	expect 0 'UPDATE_COMPLETE' deploy --context release=2
	wait_healthy
	second=$(servers)
	same "the releases" "$(cut -d' ' -f2- <<<"$second")" $'Release 2\nRelease 2'

	expect 1 'UPDATE_FAILED.*t3\.enormous' deploy --context release=3 --context instanceType=t3.enormous
	expect 0 '^UPDATE_ROLLBACK_COMPLETE\n' stack_status
	wait_healthy
	same "the releases" "$(servers | cut -d' ' -f2-)" $'Release 2\nRelease 2'
	expect 0 'There were no differences' cdk diff --method change-set --fail --context release=2
	expect 0 'No drift detected' cdk drift --fail --context release=2

	expect 0 'Web: destroyed' cdk destroy --force
	same "the resources before and after" "$before" "$(inventory)"
}

bootstrap() {
	local key
	expect 1 'eucad cdk-template' cdk bootstrap
	"$eucad" cdk-template >bootstrap.yaml
	expect 0 'bootstrapped\.' cdk bootstrap --template bootstrap.yaml
	expect 0 'no changes' cdk bootstrap --template bootstrap.yaml
	expect 0 'Not overwriting' cdk bootstrap
	key=$(aws kms create-key --query KeyMetadata.KeyId)
	expect 0 'bootstrapped\.' cdk bootstrap --template bootstrap.yaml --bootstrap-kms-key-id "$key" --trust 111122223333 \
		--cloudformation-execution-policies arn:aws:iam::aws:policy/AmazonSQSFullAccess,arn:aws:iam::aws:policy/AmazonSSMReadOnlyAccess

	# A user needs only the roles, and a stack can do only what the execution policies allow.
	aws iam create-user --user-name ann >/dev/null
	aws iam put-user-policy --user-name ann --policy-name cdk --policy-document \
		'{"Statement": {"Effect": "Allow", "Action": "sts:AssumeRole", "Resource": "arn:aws:iam::*:role/cdk-*"}}'
	read -r AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY < <(aws iam create-access-key --user-name ann \
		--query 'AccessKey.[AccessKeyId,SecretAccessKey]')
	export AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY
	cat >small.js <<-'END'
		const cdk = require('aws-cdk-lib');
		const env = { account: process.env.CDK_DEFAULT_ACCOUNT, region: process.env.CDK_DEFAULT_REGION };
		const stack = new cdk.Stack(new cdk.App(), 'Small', { env });
		new cdk.CfnOutput(stack, 'Vpc', { value: cdk.aws_ec2.Vpc.fromLookup(stack, 'Default', { isDefault: true }).vpcId });
		new cdk.aws_sqs.Queue(stack, 'Queue');
		if (process.argv[2]) new cdk.aws_sns.Topic(stack, 'Topic');
	END
	expect 0 'Small\.Vpc = vpc-[0-9a-f]{17}' deploy --app 'node small.js'
	expect 1 'cfn-exec-role.* is not authorized to perform: (?i)sns:' deploy --app 'node small.js topic'
}

# new_project keeps all the feature flags that cdk init writes.
new_project() {
	mkdir shop
	cd shop
	cdk init app --language javascript --generate-only >/dev/null
	cat >bin/shop.js <<-'END'
		const cdk = require('aws-cdk-lib');
		const app = new cdk.App();
		const [one, two] = ['One', 'Two'].map((name) => new cdk.Stack(app, name));
		const queue = new cdk.aws_sqs.Queue(one, 'Queue', { queueName: 'orders' });
		new cdk.aws_ssm.StringParameter(two, 'Copy', { parameterName: 'queue', stringValue: queue.queueArn });
		queue.grantSendMessages(new cdk.aws_iam.User(two, 'Sender'));
		if (app.node.tryGetContext('vpc')) {
		  new cdk.aws_ec2.SecurityGroup(two, 'Group', { vpc: new cdk.aws_ec2.Vpc(one, 'Vpc', { natGateways: 0 }) });
		}
	END
	expect 0 'Two .*CREATE_COMPLETE' deploy --all
	expect 0 'Fn::GetStackOutput' cat cdk.out/Two.template.json
	expect 0 '^arn:aws:sqs:.*:orders\n' aws ssm get-parameter --name queue --query Parameter.Value

	expect 1 'Custom::VpcRestrictDefaultSG[^\n]*does not run functions' deploy --all --context vpc=1
	sed -i 's/\(restrictDefaultSecurityGroup": \)true/\1false/' cdk.json
	expect 0 'CREATE_COMPLETE[ |]*AWS::EC2::SecurityGroup' deploy --all --context vpc=1
	expect 0 'One: destroyed' cdk destroy --all --force --app cdk.out
}

# databases leaves the constructs' defaults: generated secrets with attachments, and final snapshots.
databases() {
	local before first
	cat >app.js <<-'END'
		const { App, Duration, Stack, aws_ec2: ec2, aws_rds: rds } = require('aws-cdk-lib');
		const stack = new Stack(new App(), 'Data');
		const second = Boolean(stack.node.tryGetContext('second'));
		const vpc = new ec2.Vpc(stack, 'Vpc', { restrictDefaultSecurityGroup: false });
		const instance = new rds.DatabaseInstance(stack, 'Instance', {
		  vpc,
		  engine: rds.DatabaseInstanceEngine.postgres({ version: rds.PostgresEngineVersion.VER_17 }),
		  ...(second && { multiAz: true, allocatedStorage: 120, parameters: { max_connections: '50' } }),
		});
		const cluster = new rds.DatabaseCluster(stack, 'Cluster', {
		  vpc,
		  engine: rds.DatabaseClusterEngine.auroraMysql({ version: rds.AuroraMysqlEngineVersion.VER_3_08_0 }),
		  writer: rds.ClusterInstance.provisioned('Writer'),
		  readers: [rds.ClusterInstance.serverlessV2(second ? 'Second' : 'First')],
		  ...(second && { backup: { retention: Duration.days(7) }, parameters: { wait_timeout: '60' } }),
		});
		const clients = new ec2.SecurityGroup(stack, 'Clients', { vpc });
		[instance, cluster].forEach((database) => database.connections.allowDefaultPortFrom(clients));
		if (second) {
		  const instanceType = new ec2.InstanceType('t3.micro');
		  new rds.DatabaseInstanceReadReplica(stack, 'Replica', { vpc, sourceDatabaseInstance: instance, instanceType });
		}
	END
	before=$(inventory)
	expect 0 'CREATE_COMPLETE' deploy
	first=$(secrets)
	expect 0 '"engine":"mysql","host":"data-cluster[^\n]*\.cluster-[^\n]*"password":"[^\n]*"port":3306' echo "$first"
	expect 0 '"engine":"postgres","host":"data-instance[^\n]*"password":"[^\n]*"port":5432' echo "$first"
	expect 0 'No drift detected' cdk drift --fail

	expect 0 'Rebooting the instance.*UPDATE_COMPLETE' deploy --context second=1
	same "the secrets" "$first" "$(secrets)"
	expect 0 '^True\t120\tin-sync\n$' aws rds describe-db-instances --query \
		'DBInstances[?ReadReplicaDBInstanceIdentifiers].[MultiAZ,AllocatedStorage,DBParameterGroups[0].ParameterApplyStatus]'
	expect 0 '^7\t2\n$' aws rds describe-db-clusters \
		--query 'DBClusters[].[BackupRetentionPeriod,length(DBClusterMembers)]'
	expect 0 'There were no differences' cdk diff --method change-set --fail --context second=1
	expect 0 'No drift detected' cdk drift --fail --context second=1

	expect 0 'Data: destroyed' cdk destroy --force
	same "the resources before and after" "$before" \
		"$(inventory; aws rds describe-db-instances; aws rds describe-db-clusters)"
	expect 0 '^manual\tavailable\n$' aws rds describe-db-snapshots --query 'DBSnapshots[].[SnapshotType,Status]'
	expect 0 '^manual\tavailable\n$' aws rds describe-db-cluster-snapshots \
		--query 'DBClusterSnapshots[].[SnapshotType,Status]'
}

secrets() {
	for id in $(aws secretsmanager list-secrets --query 'sort(SecretList[].ARN)'); do
		aws secretsmanager get-secret-value --secret-id "$id" --query SecretString
	done
}

"$1"
