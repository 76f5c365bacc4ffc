package tofu

// A resourceType describes a resource type of the AWS provider that eucad serves.
type resourceType struct {
	// actions are the API actions that create or change it, separated by spaces.
	actions string

	// importID is the ID that import takes, with attributes in braces. The default is "{id}".
	importID string

	// localArguments exist only in the provider, so an import cannot restore them, on AWS either.
	localArguments []string

	// permanent is set if the provider can still read it after destroy, as with an account's settings.
	permanent bool
}

// notImportable marks a type that the provider cannot import.
const notImportable = "-"

var resourceTypes = map[string]resourceType{
	// Lambda
	"aws_lambda_alias":                {actions: "CreateAlias", importID: "{function_name}/{name}"},
	"aws_lambda_event_source_mapping": {actions: "CreateEventSourceMapping"},
	"aws_lambda_function": {actions: "CreateFunction PutFunctionConcurrency",
		localArguments: []string{"filename", "publish", "last_modified", "qualified_arn", "qualified_invoke_arn", "version"}},
	"aws_lambda_function_event_invoke_config": {actions: "PutFunctionEventInvokeConfig"},
	"aws_lambda_function_recursion_config":    {actions: "PutFunctionRecursionConfig", importID: "{function_name}"},
	"aws_lambda_function_url":                 {actions: "CreateFunctionUrlConfig"},
	"aws_lambda_layer_version":                {importID: notImportable}, // without filename, it is replaced
	"aws_lambda_layer_version_permission":     {},
	"aws_lambda_permission":                   {importID: "{function_name}/{statement_id}"},

	// RDS
	"aws_db_cluster_snapshot":   {actions: "CreateDBClusterSnapshot"},
	"aws_db_event_subscription": {actions: "CreateEventSubscription"},
	"aws_db_instance": {actions: "CreateDBInstance CreateDBInstanceReadReplica", importID: "{identifier}",
		localArguments: []string{"apply_immediately", "manage_master_user_password", "password", "skip_final_snapshot",
			"engine_version"}}, // an import has the whole version, of which a configuration may name a prefix
	"aws_db_option_group":    {actions: "CreateOptionGroup"},
	"aws_db_parameter_group": {actions: "CreateDBParameterGroup"},
	"aws_db_snapshot":        {actions: "CreateDBSnapshot"},
	"aws_db_snapshot_copy":   {actions: "CopyDBSnapshot"},
	"aws_db_subnet_group":    {actions: "CreateDBSubnetGroup"},
	"aws_rds_cluster": {actions: "CreateDBCluster",
		localArguments: []string{"apply_immediately", "enable_global_write_forwarding", "enable_local_write_forwarding",
			"manage_master_user_password"}},
	"aws_rds_cluster_instance":        {localArguments: []string{"apply_immediately", "force_destroy"}},
	"aws_rds_cluster_parameter_group": {actions: "CreateDBClusterParameterGroup"},
	"aws_rds_cluster_snapshot_copy":   {actions: "CopyDBClusterSnapshot"},

	// SQS and SNS
	"aws_sns_topic":        {actions: "CreateTopic SetTopicAttributes"},
	"aws_sns_topic_policy": {},
	"aws_sns_topic_subscription": {actions: "Subscribe SetSubscriptionAttributes",
		localArguments: []string{"confirmation_timeout_in_minutes", "endpoint_auto_confirms"}},
	"aws_sqs_queue":                      {actions: "CreateQueue SetQueueAttributes"},
	"aws_sqs_queue_policy":               {},
	"aws_sqs_queue_redrive_allow_policy": {},
	"aws_sqs_queue_redrive_policy":       {},

	// Networks
	"aws_ec2_local_gateway_route_table_vpc_association": {actions: "CreateLocalGatewayRouteTableVpcAssociation"},

	"aws_default_network_acl":    {},
	"aws_default_route_table":    {importID: "{vpc_id}"},
	"aws_default_security_group": {localArguments: []string{"revoke_rules_on_delete"}},
	"aws_default_subnet": {actions: "CreateDefaultSubnet", permanent: true,
		localArguments: []string{"force_destroy"}},
	"aws_default_vpc": {actions: "CreateDefaultVpc", permanent: true,
		importID: notImportable}, // provider 6.46 crashes
	"aws_default_vpc_dhcp_options":      {permanent: true},
	"aws_ec2_managed_prefix_list":       {actions: "CreateManagedPrefixList"},
	"aws_ec2_managed_prefix_list_entry": {actions: "ModifyManagedPrefixList"},
	"aws_ec2_subnet_cidr_reservation":   {actions: "CreateSubnetCidrReservation", importID: "{subnet_id}:{id}"},
	"aws_ec2_tag":                       {actions: "CreateTags"},
	"aws_egress_only_internet_gateway":  {actions: "CreateEgressOnlyInternetGateway"},
	"aws_eip":                           {actions: "AllocateAddress"},
	"aws_eip_association":               {actions: "AssociateAddress"},
	"aws_flow_log":                      {actions: "CreateFlowLogs"},
	"aws_internet_gateway":              {actions: "CreateInternetGateway"},
	"aws_internet_gateway_attachment":   {actions: "AttachInternetGateway"},
	"aws_main_route_table_association":  {actions: "ReplaceRouteTableAssociation", importID: notImportable},
	"aws_nat_gateway":                   {actions: "CreateNatGateway"},
	"aws_network_acl":                   {actions: "CreateNetworkAcl"},
	"aws_network_acl_association":       {actions: "ReplaceNetworkAclAssociation"},
	"aws_network_acl_rule": {actions: "CreateNetworkAclEntry",
		importID: "{network_acl_id}:{rule_number}:{protocol}:{egress}"},
	"aws_network_interface": {
		actions:        "CreateNetworkInterface ModifyNetworkInterfaceAttribute AssignPrivateIpAddresses AssignIpv6Addresses",
		localArguments: []string{"ipv6_address_list_enabled", "private_ip_list_enabled"}},
	"aws_network_interface_attachment":    {actions: "AttachNetworkInterface"},
	"aws_network_interface_sg_attachment": {importID: "{network_interface_id}_{security_group_id}"},
	"aws_route": {actions: "CreateRoute ReplaceRoute",
		importID: "{route_table_id}_{destination_cidr_block}"},
	"aws_route_table":             {actions: "CreateRouteTable"},
	"aws_route_table_association": {actions: "AssociateRouteTable", importID: "{subnet_id}/{route_table_id}"},
	"aws_security_group": {actions: "CreateSecurityGroup",
		localArguments: []string{"revoke_rules_on_delete"}},
	"aws_security_group_rule": {
		actions:  "UpdateSecurityGroupRuleDescriptionsIngress UpdateSecurityGroupRuleDescriptionsEgress",
		importID: "{security_group_id}_{type}_{protocol}_{from_port}_{to_port}_{source_security_group_id}"},
	"aws_subnet":                       {actions: "CreateSubnet ModifySubnetAttribute AssociateSubnetCidrBlock"},
	"aws_vpc":                          {actions: "CreateVpc ModifyVpcAttribute ModifyVpcTenancy"},
	"aws_vpc_dhcp_options":             {actions: "CreateDhcpOptions"},
	"aws_vpc_dhcp_options_association": {actions: "AssociateDhcpOptions", importID: "{vpc_id}"},
	"aws_vpc_endpoint":                 {actions: "CreateVpcEndpoint ModifyVpcEndpoint"},
	"aws_vpc_endpoint_policy":          {},
	"aws_vpc_endpoint_private_dns":     {importID: "{vpc_endpoint_id}"},

	"aws_vpc_endpoint_route_table_association": {importID: "{vpc_endpoint_id}/{route_table_id}"},
	"aws_vpc_endpoint_security_group_association": {importID: "{vpc_endpoint_id}/{security_group_id}",
		localArguments: []string{"replace_default_association"}},
	"aws_vpc_endpoint_subnet_association": {importID: "{vpc_endpoint_id}/{subnet_id}"},
	"aws_vpc_ipv4_cidr_block_association": {actions: "AssociateVpcCidrBlock"},
	"aws_vpc_ipv6_cidr_block_association": {},
	"aws_vpc_peering_connection": {actions: "CreateVpcPeeringConnection",
		localArguments: []string{"auto_accept"}},
	"aws_vpc_peering_connection_accepter": {actions: "AcceptVpcPeeringConnection",
		localArguments: []string{"auto_accept"}},
	"aws_vpc_peering_connection_options":     {actions: "ModifyVpcPeeringConnectionOptions"},
	"aws_vpc_security_group_egress_rule":     {actions: "AuthorizeSecurityGroupEgress"},
	"aws_vpc_security_group_ingress_rule":    {actions: "AuthorizeSecurityGroupIngress ModifySecurityGroupRules"},
	"aws_vpc_security_group_rules_exclusive": {importID: "{security_group_id}"},

	// Classic Load Balancers
	"aws_app_cookie_stickiness_policy": {actions: "CreateAppCookieStickinessPolicy"},
	"aws_elb": {actions: "CreateLoadBalancer CreateLoadBalancerListeners AttachLoadBalancerToSubnets " +
		"EnableAvailabilityZonesForLoadBalancer"},
	"aws_elb_attachment":                      {actions: "RegisterInstancesWithLoadBalancer", importID: notImportable},
	"aws_lb_cookie_stickiness_policy":         {actions: "CreateLBCookieStickinessPolicy", importID: notImportable},
	"aws_lb_ssl_negotiation_policy":           {importID: notImportable},
	"aws_load_balancer_backend_server_policy": {importID: notImportable},
	"aws_load_balancer_listener_policy":       {importID: notImportable},
	"aws_load_balancer_policy":                {actions: "CreateLoadBalancerPolicy", importID: notImportable},
	"aws_proxy_protocol_policy":               {importID: notImportable},

	// Instances
	"aws_ec2_instance_metadata_defaults": {actions: "ModifyInstanceMetadataDefaults", importID: notImportable,
		permanent: true},
	"aws_ec2_instance_state":        {localArguments: []string{"force"}},
	"aws_ec2_serial_console_access": {actions: "EnableSerialConsoleAccess", permanent: true},
	"aws_instance": {actions: "RunInstances ModifyInstanceAttribute ModifyInstanceCreditSpecification " +
		"ModifyInstanceMaintenanceOptions ModifyInstanceMetadataOptions ModifyInstancePlacement",
		localArguments: []string{"force_destroy", "user_data_replace_on_change"}},
	"aws_key_pair": {actions: "ImportKeyPair",
		importID: notImportable}, // the provider does not read the public key, and so replaces the pair
	"aws_launch_template": {actions: "CreateLaunchTemplate CreateLaunchTemplateVersion ModifyLaunchTemplate",
		localArguments: []string{"update_default_version"}},
	"aws_placement_group": {actions: "CreatePlacementGroup"},

	// Spot and reserved capacity
	"aws_ec2_capacity_reservation": {actions: "CreateCapacityReservation ModifyCapacityReservation"},
	"aws_ec2_fleet":                {actions: "CreateFleet ModifyFleet", localArguments: []string{"terminate_instances"}},
	"aws_ec2_host":                 {actions: "AllocateHosts ModifyHosts"},
	"aws_spot_fleet_request": {actions: "RequestSpotFleet ModifySpotFleetRequest",
		localArguments: []string{"wait_for_fulfillment"}},
	"aws_spot_instance_request": {actions: "RequestSpotInstances", importID: notImportable},

	// Images, volumes and snapshots
	"aws_ami":                   {actions: "RegisterImage ModifyImageAttribute EnableImageDeprecation"},
	"aws_ami_copy":              {actions: "CopyImage", importID: notImportable},
	"aws_ami_from_instance":     {actions: "CreateImage", importID: notImportable},
	"aws_ami_launch_permission": {importID: "{account_id}/{image_id}"},

	"aws_ebs_encryption_by_default":        {actions: "EnableEbsEncryptionByDefault", permanent: true},
	"aws_ebs_snapshot":                     {actions: "CreateSnapshot"},
	"aws_ebs_snapshot_block_public_access": {actions: "EnableSnapshotBlockPublicAccess", permanent: true},
	"aws_ebs_snapshot_copy":                {actions: "CopySnapshot", importID: notImportable},
	"aws_ebs_snapshot_import":              {actions: "ImportSnapshot", importID: notImportable},
	"aws_ebs_volume": {actions: "CreateVolume ModifyVolume",
		localArguments: []string{"final_snapshot"}},
	"aws_ec2_image_block_public_access": {actions: "EnableImageBlockPublicAccess",
		importID: notImportable, permanent: true},
	"aws_snapshot_create_volume_permission": {actions: "ModifySnapshotAttribute", importID: notImportable},
	"aws_volume_attachment": {actions: "AttachVolume",
		importID: "{device_name}:{volume_id}:{instance_id}"},

	// S3
	"aws_s3_account_public_access_block": {actions: "PutPublicAccessBlock"},
	"aws_s3_bucket": {actions: "CreateBucket PutBucketTagging TagResource",
		localArguments: []string{"force_destroy"}},
	"aws_s3_bucket_abac":                     {actions: "PutBucketAbac", importID: "{bucket}"},
	"aws_s3_bucket_accelerate_configuration": {actions: "PutBucketAccelerateConfiguration"},
	"aws_s3_bucket_acl":                      {actions: "PutBucketAcl"},
	"aws_s3_bucket_cors_configuration":       {actions: "PutBucketCors"},
	"aws_s3_bucket_lifecycle_configuration":  {actions: "PutBucketLifecycleConfiguration"},
	"aws_s3_bucket_logging":                  {actions: "PutBucketLogging"},
	"aws_s3_bucket_notification":             {actions: "PutBucketNotificationConfiguration"},
	"aws_s3_bucket_object": {importID: "{bucket}/{key}",
		localArguments: []string{"acl", "content", "force_destroy"}},
	"aws_s3_bucket_object_lock_configuration":            {actions: "PutObjectLockConfiguration"},
	"aws_s3_bucket_ownership_controls":                   {actions: "PutBucketOwnershipControls"},
	"aws_s3_bucket_policy":                               {actions: "PutBucketPolicy"},
	"aws_s3_bucket_public_access_block":                  {actions: "PutPublicAccessBlock"},
	"aws_s3_bucket_request_payment_configuration":        {actions: "PutBucketRequestPayment"},
	"aws_s3_bucket_server_side_encryption_configuration": {actions: "PutBucketEncryption"},
	"aws_s3_bucket_versioning":                           {actions: "PutBucketVersioning"},
	"aws_s3_bucket_website_configuration":                {actions: "PutBucketWebsite"},
	"aws_s3_object": {importID: "{bucket}/{key}",
		actions:        "PutObject PutObjectAcl PutObjectTagging PutObjectLegalHold PutObjectRetention CreateMultipartUpload",
		localArguments: []string{"acl", "checksum_algorithm", "content", "force_destroy", "source"}},
	"aws_s3_object_copy": {actions: "CopyObject", importID: notImportable},

	// IAM
	"aws_iam_access_key":                         {actions: "CreateAccessKey"},
	"aws_iam_account_alias":                      {actions: "CreateAccountAlias"},
	"aws_iam_account_password_policy":            {},
	"aws_iam_group":                              {actions: "CreateGroup"},
	"aws_iam_group_membership":                   {importID: notImportable},
	"aws_iam_group_policies_exclusive":           {importID: "{group_name}"},
	"aws_iam_group_policy":                       {actions: "PutGroupPolicy"},
	"aws_iam_group_policy_attachment":            {actions: "AttachGroupPolicy", importID: "{group}/{policy_arn}"},
	"aws_iam_group_policy_attachments_exclusive": {importID: "{group_name}"},
	"aws_iam_instance_profile":                   {actions: "CreateInstanceProfile AssociateIamInstanceProfile"},
	"aws_iam_openid_connect_provider":            {actions: "CreateOpenIDConnectProvider"},
	"aws_iam_policy":                             {actions: "CreatePolicy CreatePolicyVersion"},
	"aws_iam_policy_attachment":                  {importID: notImportable},
	"aws_iam_role":                               {actions: "CreateRole PutRolePermissionsBoundary"},
	"aws_iam_role_policies_exclusive":            {importID: "{role_name}"},
	"aws_iam_role_policy":                        {actions: "PutRolePolicy"},
	"aws_iam_role_policy_attachment":             {actions: "AttachRolePolicy", importID: "{role}/{policy_arn}"},
	"aws_iam_role_policy_attachments_exclusive":  {importID: "{role_name}"},
	"aws_iam_server_certificate":                 {importID: "{name}"},
	"aws_iam_service_linked_role":                {actions: "CreateServiceLinkedRole"},
	"aws_iam_user": {actions: "CreateUser PutUserPermissionsBoundary",
		localArguments: []string{"force_destroy"}},
	"aws_iam_user_group_membership":             {importID: "{user}/admins"},
	"aws_iam_user_login_profile":                {actions: "CreateLoginProfile"},
	"aws_iam_user_policies_exclusive":           {importID: "{user_name}"},
	"aws_iam_user_policy":                       {actions: "PutUserPolicy"},
	"aws_iam_user_policy_attachment":            {actions: "AttachUserPolicy", importID: "{user}/{policy_arn}"},
	"aws_iam_user_policy_attachments_exclusive": {importID: "{user_name}"},
	"aws_iam_virtual_mfa_device":                {actions: "CreateVirtualMFADevice"},

	// Route 53
	"aws_route53_health_check":      {actions: "CreateHealthCheck UpdateHealthCheck"},
	"aws_route53_record":            {actions: "ChangeResourceRecordSets", localArguments: []string{"allow_overwrite"}},
	"aws_route53_records_exclusive": {importID: "{zone_id}"},
	"aws_route53_zone":              {actions: "CreateHostedZone", localArguments: []string{"force_destroy"}},
	"aws_route53_zone_association":  {actions: "AssociateVPCWithHostedZone"},

	// Application and Network Load Balancers
	"aws_lb": {actions: "CreateLoadBalancer"},
	"aws_lb_listener": {actions: "CreateListener",
		localArguments: []string{"default_action"}}, // an import has both ways to name a target group
	"aws_lb_listener_certificate":    {actions: "AddListenerCertificates"},
	"aws_lb_listener_rule":           {actions: "CreateRule"},
	"aws_lb_target_group":            {actions: "CreateTargetGroup"},
	"aws_lb_target_group_attachment": {actions: "RegisterTargets", importID: "{target_group_arn},{target_id},{port}"},

	// Auto Scaling groups
	"aws_autoscaling_attachment": {actions: "AttachLoadBalancers AttachLoadBalancerTargetGroups", importID: notImportable},
	"aws_autoscaling_group": {actions: "CreateAutoScalingGroup EnableMetricsCollection PutWarmPool",
		localArguments: []string{"force_delete", "force_delete_warm_pool", "ignore_failed_scaling_activities",
			"instance_refresh", "wait_for_capacity_timeout"}},
	"aws_autoscaling_group_tag":      {actions: "CreateOrUpdateTags"},
	"aws_autoscaling_lifecycle_hook": {actions: "PutLifecycleHook", importID: "{autoscaling_group_name}/{name}"},
	"aws_autoscaling_notification":   {actions: "PutNotificationConfiguration", importID: notImportable},

	"aws_autoscaling_traffic_source_attachment": {actions: "AttachTrafficSources", importID: notImportable},
	"aws_launch_configuration":                  {actions: "CreateLaunchConfiguration"},

	// Alarms, and what scales a group
	"aws_autoscaling_policy": {actions: "PutScalingPolicy", importID: "{autoscaling_group_name}/{name}"},
	"aws_autoscaling_schedule": {actions: "PutScheduledUpdateGroupAction",
		importID: "{autoscaling_group_name}/{scheduled_action_name}"},
	"aws_cloudwatch_composite_alarm": {actions: "PutCompositeAlarm"},
	"aws_cloudwatch_dashboard":       {actions: "PutDashboard"},
	"aws_cloudwatch_metric_alarm":    {actions: "PutMetricAlarm"},

	// KMS
	"aws_ebs_default_kms_key": {actions: "ModifyEbsDefaultKmsKeyId", permanent: true},
	"aws_kms_alias":           {actions: "CreateAlias"},
	"aws_kms_ciphertext":      {importID: notImportable, permanent: true},
	"aws_kms_grant":           {actions: "CreateGrant", localArguments: []string{"retire_on_delete"}},
	"aws_kms_key": {actions: "CreateKey EnableKey EnableKeyRotation",
		localArguments: []string{"bypass_policy_lockout_safety_check", "deletion_window_in_days"}},
	"aws_kms_key_policy": {actions: "PutKeyPolicy", localArguments: []string{"bypass_policy_lockout_safety_check"}},

	// Other services
	"aws_acm_certificate": {
		actions: "RequestCertificate ImportCertificate AddTagsToCertificate UpdateCertificateOptions"},
	"aws_acm_certificate_validation": {importID: notImportable},

	"aws_cloudwatch_event_bus":        {actions: "CreateEventBus UpdateEventBus"},
	"aws_cloudwatch_event_bus_policy": {actions: "PutPermission"},
	"aws_cloudwatch_event_permission": {actions: "PutPermission"},
	"aws_cloudwatch_event_rule":       {actions: "PutRule", localArguments: []string{"force_destroy"}},
	"aws_cloudwatch_event_target":     {actions: "PutTargets", importID: "{event_bus_name}/{rule}/{target_id}"},

	"aws_cloudwatch_log_group": {
		actions: "CreateLogGroup PutRetentionPolicy AssociateKmsKey PutLogGroupDeletionProtection"},
	"aws_cloudwatch_log_metric_filter":   {actions: "PutMetricFilter", importID: "{log_group_name}:{name}"},
	"aws_cloudwatch_log_resource_policy": {actions: "PutResourcePolicy"},
	"aws_cloudwatch_log_stream":          {actions: "CreateLogStream", importID: "{log_group_name}:{name}"},

	"aws_cloudformation_stack": {actions: "CreateStack UpdateStack SetStackPolicy",
		localArguments: []string{"parameters", "policy_body"}}, // the provider reads only configured parameters

	"aws_dlm_lifecycle_policy": {actions: "CreateLifecyclePolicy UpdateLifecyclePolicy"},
	"aws_rbin_rule":            {actions: "CreateRule UpdateRule"},

	"aws_secretsmanager_secret": {actions: "CreateSecret UpdateSecret",
		localArguments: []string{"force_overwrite_replica_secret", "recovery_window_in_days"}},
	"aws_secretsmanager_secret_policy": {actions: "PutResourcePolicy",
		localArguments: []string{"block_public_policy"}},
	"aws_secretsmanager_secret_rotation": {actions: "RotateSecret", localArguments: []string{"rotate_immediately"}},
	"aws_secretsmanager_secret_version":  {actions: "PutSecretValue UpdateSecretVersionStage"},

	"aws_ssm_association": {actions: "CreateAssociation UpdateAssociation"},
	"aws_ssm_document":    {actions: "CreateDocument UpdateDocument UpdateDocumentDefaultVersion"},
	"aws_ssm_parameter":   {actions: "PutParameter AddTagsToResource", localArguments: []string{"insecure_value"}},
}
