// Debian web servers behind a load balancer, in a VPC of their own. Their group follows the CPU load.
//
//   npm install
//   eucad sim --cdk -- npx cdk deploy
//
// To roll out another release, deploy again with --context release=2.
//
// cdk.json turns off restrictDefaultSecurityGroup, whose function the simulator cannot run. Nothing here uses the VPC's
// default group.
const { App, CfnOutput, Duration, Stack } = require('aws-cdk-lib');
const autoscaling = require('aws-cdk-lib/aws-autoscaling');
const ec2 = require('aws-cdk-lib/aws-ec2');
const elb = require('aws-cdk-lib/aws-elasticloadbalancingv2');

const app = new App();
const stack = new Stack(app, 'Web');

const vpc = new ec2.Vpc(stack, 'Vpc', { maxAzs: 2, natGateways: 1 });

const userData = ec2.UserData.forLinux();
userData.addCommands(`mkdir -p /srv/www
echo "Release ${app.node.getContext('release')} on $(hostname)" >/srv/www/index.html
cat >/etc/systemd/system/web.service <<UNIT
[Service]
ExecStart=/usr/bin/python3 -m http.server 80 --directory /srv/www
DynamicUser=yes
AmbientCapabilities=CAP_NET_BIND_SERVICE
[Install]
WantedBy=multi-user.target
UNIT
systemctl enable --now --no-block web`);

const group = new autoscaling.AutoScalingGroup(stack, 'Servers', {
  vpc,
  userData,
  instanceType: new ec2.InstanceType(app.node.getContext('instanceType')),
  machineImage: ec2.MachineImage.fromSsmParameter('/aws/service/debian/release/12/latest/amd64'),
  minCapacity: 2,
  maxCapacity: 4,
  // Simulated servers boot at once. For real ones, lengthen the pause, or have them run cfn-signal and wait for that.
  updatePolicy: autoscaling.UpdatePolicy.rollingUpdate({ minInstancesInService: 2, pauseTime: Duration.seconds(5) }),
});
group.scaleOnCpuUtilization('Cpu', { targetUtilizationPercent: 50 });

const balancer = new elb.ApplicationLoadBalancer(stack, 'Balancer', { vpc, internetFacing: true });
balancer.addListener('Http', { port: 80 }).addTargets('Servers', {
  port: 80,
  targets: [group],
  healthCheck: { interval: Duration.seconds(5), timeout: Duration.seconds(4), healthyThresholdCount: 2 },
});

new CfnOutput(stack, 'Url', { value: `http://${balancer.loadBalancerDnsName}/` });
