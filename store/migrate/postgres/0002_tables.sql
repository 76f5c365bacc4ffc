-- The schema of SQLite's migrations 0001 to 0073: the same tables, columns and indexes.
-- Text sorts by bytes, as in SQLite. Flags are the integers 0 and 1. Bodies are text, because jsonb refuses \u0000
-- and does not return what it was given.

CREATE TABLE access_key (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, body text COLLATE "C" NOT NULL,
  user_id text COLLATE "C" NOT NULL DEFAULT ''
);
CREATE INDEX access_key_account ON access_key (account_id, id);
CREATE INDEX access_key_user ON access_key (account_id, user_id, id);

CREATE TABLE account (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, name text COLLATE "C" NOT NULL UNIQUE,
  body text COLLATE "C" NOT NULL, state text COLLATE "C" NOT NULL DEFAULT ''
);
CREATE INDEX account_moving ON account (state) WHERE state <> '';

CREATE TABLE account_use (
  account_id text COLLATE "C" NOT NULL, kind text COLLATE "C" NOT NULL, used bigint NOT NULL,
  PRIMARY KEY (account_id, kind)
);

CREATE TABLE acl (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, vpc_id text COLLATE "C" NOT NULL,
  body text COLLATE "C" NOT NULL
);
CREATE INDEX acl_account ON acl (account_id, id);
CREATE INDEX acl_vpc ON acl (vpc_id);

CREATE TABLE address (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, ip text COLLATE "C" NOT NULL UNIQUE,
  association_id text COLLATE "C" NOT NULL, interface_id text COLLATE "C" NOT NULL,
  instance_id text COLLATE "C" NOT NULL, body text COLLATE "C" NOT NULL, elastic bigint NOT NULL DEFAULT 0
);
CREATE INDEX address_account ON address (account_id, id);
CREATE INDEX address_association ON address (association_id) WHERE association_id <> '';
CREATE INDEX address_interface ON address (interface_id) WHERE interface_id <> '';

CREATE TABLE audit (
  rowid bigint PRIMARY KEY, at bigint NOT NULL, account_id text COLLATE "C" NOT NULL,
  access_key text COLLATE "C" NOT NULL, service text COLLATE "C" NOT NULL, action text COLLATE "C" NOT NULL,
  request_id text COLLATE "C" NOT NULL, source text COLLATE "C" NOT NULL, principal text COLLATE "C" NOT NULL DEFAULT ''
);

CREATE TABLE capacity_reservation (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, state text COLLATE "C" NOT NULL,
  due bigint NOT NULL, missing bigint NOT NULL, idle_cpus bigint NOT NULL DEFAULT 0, freed bigint NOT NULL DEFAULT 0,
  body text COLLATE "C" NOT NULL
);
CREATE INDEX capacity_reservation_account ON capacity_reservation (account_id, id);
CREATE INDEX capacity_reservation_due ON capacity_reservation (due);
CREATE INDEX capacity_reservation_freed ON capacity_reservation (id) WHERE freed = 1;
CREATE INDEX capacity_reservation_idle ON capacity_reservation (account_id, state) WHERE idle_cpus > 0;
CREATE INDEX capacity_reservation_missing ON capacity_reservation (id) WHERE missing > 0;

CREATE TABLE capacity_slot (
  id bigint PRIMARY KEY, reservation_id text COLLATE "C" NOT NULL, node text COLLATE "C" NOT NULL DEFAULT '',
  instance_id text COLLATE "C" NOT NULL DEFAULT '', vacant bigint NOT NULL DEFAULT 1, cpus bigint NOT NULL,
  memory_mib bigint NOT NULL, disk_gib bigint NOT NULL, spare_gib bigint NOT NULL DEFAULT 0
);
CREATE INDEX capacity_slot_ahead ON capacity_slot (reservation_id) WHERE vacant = 1 AND instance_id <> '';
CREATE UNIQUE INDEX capacity_slot_instance ON capacity_slot (instance_id) WHERE instance_id <> '';
CREATE INDEX capacity_slot_node ON capacity_slot (node);
CREATE INDEX capacity_slot_reservation ON capacity_slot (reservation_id, instance_id, node);

CREATE TABLE change (
  rev bigint PRIMARY KEY, first bigint NOT NULL, lines text COLLATE "C" NOT NULL, wall bigint NOT NULL DEFAULT 0
);

CREATE TABLE client_token (
  account_id text COLLATE "C" NOT NULL, action text COLLATE "C" NOT NULL, token text COLLATE "C" NOT NULL,
  hash text COLLATE "C" NOT NULL, result text COLLATE "C" NOT NULL, created bigint NOT NULL,
  PRIMARY KEY (account_id, action, token)
);
CREATE INDEX client_token_created ON client_token (created);

CREATE TABLE cluster (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, body text COLLATE "C" NOT NULL
);

CREATE TABLE console (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, posted bigint NOT NULL, at bigint NOT NULL,
  size bigint NOT NULL, output bytea NOT NULL
);
CREATE INDEX console_posted ON console (posted, size);

CREATE TABLE console_session (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, expires bigint NOT NULL,
  body text COLLATE "C" NOT NULL
);
CREATE INDEX console_session_account ON console_session (account_id, id);
CREATE INDEX console_session_expires ON console_session (expires);

CREATE TABLE dedicated_host (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, state text COLLATE "C" NOT NULL,
  body text COLLATE "C" NOT NULL
);
CREATE INDEX dedicated_host_account ON dedicated_host (account_id, id);

CREATE TABLE dhcp_options (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, body text COLLATE "C" NOT NULL
);
CREATE INDEX dhcp_options_account ON dhcp_options (account_id, id);

CREATE TABLE egress_gateway (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, vpc_id text COLLATE "C" NOT NULL,
  body text COLLATE "C" NOT NULL
);
CREATE INDEX egress_gateway_account ON egress_gateway (account_id, id);
CREATE INDEX egress_gateway_vpc ON egress_gateway (vpc_id);

CREATE TABLE fleet (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, open bigint NOT NULL, due bigint NOT NULL,
  body text COLLATE "C" NOT NULL
);
CREATE INDEX fleet_account ON fleet (account_id, id);
CREATE INDEX fleet_due ON fleet (due);

CREATE TABLE flow_log (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, vpc_id text COLLATE "C" NOT NULL,
  body text COLLATE "C" NOT NULL
);
CREATE INDEX flow_log_account ON flow_log (account_id, id);
CREATE INDEX flow_log_vpc ON flow_log (vpc_id);

CREATE TABLE gateway (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, vpc_id text COLLATE "C" NOT NULL,
  body text COLLATE "C" NOT NULL
);
CREATE INDEX gateway_account ON gateway (account_id, id);
CREATE INDEX gateway_vpc ON gateway (vpc_id) WHERE vpc_id <> '';

CREATE TABLE group_rule (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, group_id text COLLATE "C" NOT NULL
);
CREATE INDEX group_rule_account ON group_rule (account_id, id);
CREATE INDEX group_rule_group ON group_rule (group_id);

CREATE TABLE host_denied (
  identity text COLLATE "C" PRIMARY KEY
);

CREATE TABLE host_key (
  identity text COLLATE "C" PRIMARY KEY, key text COLLATE "C" NOT NULL
);

CREATE TABLE iam_account (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, body text COLLATE "C" NOT NULL
);
CREATE INDEX iam_account_account ON iam_account (account_id, id);

CREATE TABLE iam_account_alias (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, alias text COLLATE "C" NOT NULL UNIQUE,
  body text COLLATE "C" NOT NULL
);
CREATE INDEX iam_account_alias_account ON iam_account_alias (account_id, id);

CREATE TABLE iam_account_policy (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, body text COLLATE "C" NOT NULL
);
CREATE INDEX iam_account_policy_account ON iam_account_policy (account_id, id);

CREATE TABLE iam_entity (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, type text COLLATE "C" NOT NULL,
  name text COLLATE "C" NOT NULL, body text COLLATE "C" NOT NULL
);
CREATE INDEX iam_entity_account ON iam_entity (account_id, id);
CREATE UNIQUE INDEX iam_entity_name ON iam_entity (account_id, type, name);

CREATE TABLE iam_login_profile (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, body text COLLATE "C" NOT NULL
);
CREATE INDEX iam_login_profile_account ON iam_login_profile (account_id, id);

CREATE TABLE iam_mfa_device (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, user_id text COLLATE "C" NOT NULL,
  body text COLLATE "C" NOT NULL
);
CREATE INDEX iam_mfa_device_account ON iam_mfa_device (account_id, id);
CREATE INDEX iam_mfa_device_user ON iam_mfa_device (account_id, user_id, id);

CREATE TABLE iam_oidc_provider (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, body text COLLATE "C" NOT NULL
);
CREATE INDEX iam_oidc_provider_account ON iam_oidc_provider (account_id, id);

CREATE TABLE iam_policy (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, name text COLLATE "C" NOT NULL,
  body text COLLATE "C" NOT NULL
);
CREATE INDEX iam_policy_account ON iam_policy (account_id, id);
CREATE UNIQUE INDEX iam_policy_name ON iam_policy (account_id, name);

CREATE TABLE iam_server_certificate (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, name text COLLATE "C" NOT NULL,
  body text COLLATE "C" NOT NULL
);
CREATE INDEX iam_server_certificate_account ON iam_server_certificate (account_id, id);
CREATE UNIQUE INDEX iam_server_certificate_name ON iam_server_certificate (account_id, name);

CREATE TABLE image (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, public bigint NOT NULL,
  hash text COLLATE "C" NOT NULL, body text COLLATE "C" NOT NULL, name text COLLATE "C" NOT NULL DEFAULT ''
);
CREATE INDEX image_account ON image (account_id, id);
CREATE INDEX image_hash ON image (hash);
CREATE INDEX image_name ON image (account_id, name);
CREATE INDEX image_pending ON image (id) WHERE json_extract(body, '$.State') = 'pending';
CREATE INDEX image_public ON image (id) WHERE public = 1;

CREATE TABLE image_launch (
  image_id text COLLATE "C" NOT NULL REFERENCES image ON DELETE CASCADE, account_id text COLLATE "C" NOT NULL,
  PRIMARY KEY (account_id, image_id)
);

CREATE TABLE instance (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, reservation_id text COLLATE "C" NOT NULL,
  state text COLLATE "C" NOT NULL, since bigint NOT NULL, node text COLLATE "C" NOT NULL, cpus bigint NOT NULL,
  memory_mib bigint NOT NULL, body text COLLATE "C" NOT NULL, history text COLLATE "C" NOT NULL DEFAULT '',
  placement_group text COLLATE "C" NOT NULL DEFAULT '', next_node text COLLATE "C" NOT NULL DEFAULT '',
  preemption text COLLATE "C" NOT NULL DEFAULT '', capacity_reservation text COLLATE "C" NOT NULL DEFAULT ''
) WITH (toast_tuple_target = 8160); -- compressing a row costs more than writing it
CREATE INDEX instance_account ON instance (account_id, id);
CREATE INDEX instance_gone ON instance (since) WHERE state = 'terminated';
CREATE INDEX instance_moving ON instance (state) WHERE state = 'pending' OR state = 'stopping' OR state =
  'shutting-down';
CREATE INDEX instance_next_node ON instance (next_node) WHERE next_node <> '';
CREATE INDEX instance_node ON instance (node) WHERE state <> 'terminated';
CREATE INDEX instance_placement_group ON instance (placement_group) WHERE placement_group <> '';
CREATE INDEX instance_preemption ON instance (preemption, node) WHERE preemption <> '';
CREATE INDEX instance_reservation ON instance (reservation_id);
CREATE INDEX instance_restarting ON instance (id) WHERE state = 'stopped' AND body -> '$.Relocation.Restart' = 'true';

CREATE TABLE interface (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, vpc_id text COLLATE "C" NOT NULL,
  subnet_id text COLLATE "C" NOT NULL, instance_id text COLLATE "C" NOT NULL, body text COLLATE "C" NOT NULL
);
CREATE INDEX interface_account ON interface (account_id, id);
CREATE INDEX interface_instance ON interface (instance_id) WHERE instance_id <> '';

CREATE TABLE interface_group (
  group_id text COLLATE "C" NOT NULL, interface_id text COLLATE "C" NOT NULL, PRIMARY KEY (group_id, interface_id)
);

CREATE TABLE ipv6_range (
  number bigint PRIMARY KEY, vpc_id text COLLATE "C" NOT NULL
);
CREATE INDEX ipv6_range_vpc ON ipv6_range (vpc_id);

CREATE TABLE join_token (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, body text COLLATE "C" NOT NULL
);

CREATE TABLE key_pair (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, name text COLLATE "C" NOT NULL,
  body text COLLATE "C" NOT NULL, UNIQUE (account_id, name)
);
CREATE INDEX key_pair_account ON key_pair (account_id, id);

CREATE TABLE kms_alias (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, key_id text COLLATE "C" NOT NULL,
  body text COLLATE "C" NOT NULL
);
CREATE INDEX kms_alias_account ON kms_alias (account_id, id);
CREATE INDEX kms_alias_key ON kms_alias (key_id, id);

CREATE TABLE kms_grant (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, key_id text COLLATE "C" NOT NULL,
  grantee text COLLATE "C" NOT NULL, retiring text COLLATE "C" NOT NULL, body text COLLATE "C" NOT NULL
);
CREATE INDEX kms_grant_account ON kms_grant (account_id, id);
CREATE INDEX kms_grant_grantee ON kms_grant (key_id, grantee, id);
CREATE INDEX kms_grant_key ON kms_grant (key_id, id);
CREATE INDEX kms_grant_retiring ON kms_grant (retiring, id);

CREATE TABLE kms_key (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, managed bigint NOT NULL, due bigint NOT NULL,
  body text COLLATE "C" NOT NULL
);
CREATE INDEX kms_key_account ON kms_key (account_id, id);
CREATE INDEX kms_key_due ON kms_key (due);

CREATE TABLE launch_template (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, name text COLLATE "C" NOT NULL,
  body text COLLATE "C" NOT NULL, UNIQUE (account_id, name)
);
CREATE INDEX launch_template_account ON launch_template (account_id, id);

CREATE TABLE launch_template_version (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, template text COLLATE "C" NOT NULL,
  number bigint NOT NULL, body text COLLATE "C" NOT NULL
);
CREATE INDEX launch_template_version_account ON launch_template_version (account_id);
CREATE INDEX launch_template_version_template ON launch_template_version (template, number);

CREATE TABLE nat_gateway (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, vpc_id text COLLATE "C" NOT NULL,
  subnet_id text COLLATE "C" NOT NULL, body text COLLATE "C" NOT NULL
);
CREATE INDEX nat_gateway_account ON nat_gateway (account_id, id);
CREATE INDEX nat_gateway_subnet ON nat_gateway (subnet_id);
CREATE INDEX nat_gateway_vpc ON nat_gateway (vpc_id);

CREATE TABLE node (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, zone text COLLATE "C" NOT NULL,
  body text COLLATE "C" NOT NULL
);

CREATE TABLE node_use (
  node text COLLATE "C" PRIMARY KEY, instances bigint NOT NULL, cpus bigint NOT NULL, memory_mib bigint NOT NULL,
  disk_gib bigint NOT NULL, seq bigint NOT NULL DEFAULT 0, turn bigint NOT NULL DEFAULT 0,
  spot_instances bigint NOT NULL DEFAULT 0, spot_cpus bigint NOT NULL DEFAULT 0,
  spot_memory_mib bigint NOT NULL DEFAULT 0, leaving_instances bigint NOT NULL DEFAULT 0,
  leaving_cpus bigint NOT NULL DEFAULT 0, leaving_memory_mib bigint NOT NULL DEFAULT 0,
  reserved_cpus bigint NOT NULL DEFAULT 0, reserved_memory_mib bigint NOT NULL DEFAULT 0,
  reserved_disk_gib bigint NOT NULL DEFAULT 0
);
CREATE INDEX node_use_seq ON node_use (seq);

CREATE TABLE nvram (
  id text COLLATE "C" PRIMARY KEY REFERENCES instance ON DELETE CASCADE, data bytea NOT NULL
);

CREATE TABLE peering (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, requester text COLLATE "C" NOT NULL,
  accepter text COLLATE "C" NOT NULL, accepter_account text COLLATE "C" NOT NULL, state text COLLATE "C" NOT NULL,
  body text COLLATE "C" NOT NULL
);
CREATE INDEX peering_accepter ON peering (accepter);
CREATE INDEX peering_accepter_account ON peering (accepter_account, id);
CREATE INDEX peering_account ON peering (account_id, id);
CREATE INDEX peering_requester ON peering (requester);

CREATE TABLE placement_group (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, name text COLLATE "C" NOT NULL,
  body text COLLATE "C" NOT NULL, UNIQUE (account_id, name)
);
CREATE INDEX placement_group_account ON placement_group (account_id, id);

CREATE TABLE prefix_list (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, body text COLLATE "C" NOT NULL
);
CREATE INDEX prefix_list_account ON prefix_list (account_id, id);

CREATE TABLE private_address (
  vpc_id text COLLATE "C" NOT NULL, subnet_id text COLLATE "C" NOT NULL, ip text COLLATE "C" NOT NULL,
  interface_id text COLLATE "C" NOT NULL, PRIMARY KEY (vpc_id, subnet_id, ip)
);

CREATE TABLE released_address (
  ip text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL
);

CREATE TABLE root_replacement (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, instance_id text COLLATE "C" NOT NULL,
  at_work bigint NOT NULL, body text COLLATE "C" NOT NULL
);
CREATE INDEX root_replacement_account ON root_replacement (account_id, id);
CREATE INDEX root_replacement_at_work ON root_replacement (id) WHERE at_work = 1;
CREATE INDEX root_replacement_instance ON root_replacement (instance_id);

CREATE TABLE route_table (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, vpc_id text COLLATE "C" NOT NULL,
  body text COLLATE "C" NOT NULL
);
CREATE INDEX route_table_account ON route_table (account_id, id);
CREATE INDEX route_table_vpc ON route_table (vpc_id);

CREATE TABLE security_group (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, vpc_id text COLLATE "C" NOT NULL,
  name text COLLATE "C" NOT NULL, body text COLLATE "C" NOT NULL, UNIQUE (vpc_id, name)
);
CREATE INDEX security_group_account ON security_group (account_id, id);

CREATE TABLE setting (
  key text COLLATE "C" PRIMARY KEY, value text COLLATE "C" NOT NULL
);

CREATE TABLE snapshot (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, hash text COLLATE "C" NOT NULL,
  body text COLLATE "C" NOT NULL, at_work bigint NOT NULL DEFAULT 0, size_gib bigint NOT NULL DEFAULT 0
);
CREATE INDEX snapshot_account ON snapshot (account_id, id);
CREATE INDEX snapshot_at_work ON snapshot (id) WHERE at_work = 1;
CREATE INDEX snapshot_hash ON snapshot (hash);

CREATE TABLE snapshot_gone (
  id text COLLATE "C" PRIMARY KEY
);

CREATE TABLE snapshot_share (
  snapshot_id text COLLATE "C" NOT NULL REFERENCES snapshot ON DELETE CASCADE, account_id text COLLATE "C" NOT NULL,
  PRIMARY KEY (account_id, snapshot_id)
);
CREATE INDEX snapshot_share_of ON snapshot_share (snapshot_id);

CREATE TABLE spot_price (
  type text COLLATE "C" NOT NULL, zone text COLLATE "C" NOT NULL, at bigint NOT NULL, price bigint NOT NULL,
  on_demand bigint NOT NULL, PRIMARY KEY (type, zone, at)
);

CREATE TABLE spot_request (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, cpus bigint NOT NULL, due bigint,
  bid_type text COLLATE "C", max_price bigint NOT NULL, body text COLLATE "C" NOT NULL
);
CREATE INDEX spot_request_account ON spot_request (account_id, id);
CREATE INDEX spot_request_bid ON spot_request (bid_type, max_price) WHERE bid_type IS NOT NULL;
CREATE INDEX spot_request_due ON spot_request (due) WHERE due IS NOT NULL;

CREATE TABLE ssm_parameter (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, advanced bigint NOT NULL,
  body text COLLATE "C" NOT NULL
);
CREATE INDEX ssm_parameter_account ON ssm_parameter (account_id, id);

CREATE TABLE ssm_parameter_version (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, body text COLLATE "C" NOT NULL
);
CREATE INDEX ssm_parameter_version_account ON ssm_parameter_version (account_id, id);

CREATE TABLE stray (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, instance_id text COLLATE "C" NOT NULL,
  node text COLLATE "C" NOT NULL, body text COLLATE "C" NOT NULL
);
CREATE INDEX stray_instance ON stray (instance_id);
CREATE INDEX stray_node ON stray (node);

CREATE TABLE subnet (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, vpc_id text COLLATE "C" NOT NULL,
  zone text COLLATE "C" NOT NULL, body text COLLATE "C" NOT NULL
);
CREATE INDEX subnet_account ON subnet (account_id, id);
CREATE INDEX subnet_vpc ON subnet (vpc_id);

CREATE TABLE tag (
  account_id text COLLATE "C" NOT NULL, resource_id text COLLATE "C" NOT NULL, key text COLLATE "C" NOT NULL,
  value text COLLATE "C" NOT NULL, PRIMARY KEY (account_id, resource_id, key)
);

CREATE TABLE transfer (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, state text COLLATE "C" NOT NULL,
  body text COLLATE "C" NOT NULL
);
CREATE INDEX transfer_account ON transfer (account_id, id);
CREATE INDEX transfer_state ON transfer (state);

CREATE TABLE usage_event (
  seq bigint PRIMARY KEY, at bigint NOT NULL, wall bigint NOT NULL, away bigint NOT NULL,
  lines text COLLATE "C" NOT NULL
);

CREATE TABLE usage_history (
  seq bigint PRIMARY KEY, at bigint NOT NULL, wall bigint NOT NULL, packed bytea NOT NULL
);

CREATE TABLE usage_ledger (
  upto bigint NOT NULL, packed bytea
);

CREATE TABLE usage_sheet (
  day bigint NOT NULL, account text COLLATE "C" NOT NULL, at bigint NOT NULL, packed bytea NOT NULL,
  PRIMARY KEY (day, account)
);

CREATE TABLE volume (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, instance_id text COLLATE "C" NOT NULL,
  node text COLLATE "C" NOT NULL, size_gib bigint NOT NULL, hash text COLLATE "C" NOT NULL,
  body text COLLATE "C" NOT NULL, type text COLLATE "C" NOT NULL DEFAULT '', at_work bigint NOT NULL DEFAULT 0
);
CREATE INDEX volume_account ON volume (account_id, id);
CREATE INDEX volume_alone ON volume (node) WHERE instance_id = '';
CREATE INDEX volume_at_work ON volume (id) WHERE at_work = 1;
CREATE INDEX volume_ending ON volume (id) WHERE instance_id = '' AND json_extract(body, '$.State') = 'deleting';
CREATE INDEX volume_hash ON volume (hash) WHERE hash <> '';
CREATE INDEX volume_instance ON volume (instance_id) WHERE instance_id <> '';
CREATE INDEX volume_snapshot ON volume (json_extract(body, '$.SnapshotID')) WHERE hash = '';
CREATE INDEX volume_stalled ON volume (id) WHERE json_extract(body, '$.Stalled') IS NOT NULL;

CREATE TABLE volume_sharer (
  instance_id text COLLATE "C" NOT NULL, volume_id text COLLATE "C" NOT NULL REFERENCES volume ON DELETE CASCADE,
  PRIMARY KEY (instance_id, volume_id)
);
CREATE INDEX volume_sharer_of ON volume_sharer (volume_id);

CREATE TABLE vpc (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, is_default bigint NOT NULL,
  vni bigint NOT NULL UNIQUE, body text COLLATE "C" NOT NULL
);
CREATE INDEX vpc_account ON vpc (account_id, id);

CREATE TABLE vpc_endpoint (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, vpc_id text COLLATE "C" NOT NULL,
  body text COLLATE "C" NOT NULL
);
CREATE INDEX vpc_endpoint_account ON vpc_endpoint (account_id, id);
CREATE INDEX vpc_endpoint_vpc ON vpc_endpoint (vpc_id);

INSERT INTO prefix_list VALUES ('pl-63a5400a', '',
  '{"ID":"pl-63a5400a","AccountID":"","Name":"s3","MaxEntries":1,"State":"create-complete",' ||
  '"Version":1,"Entries":[{"CIDR":"169.254.172.1/32"}]}');
INSERT INTO prefix_list VALUES ('pl-02cd2c6b', '',
  '{"ID":"pl-02cd2c6b","AccountID":"","Name":"dynamodb","MaxEntries":1,"State":"create-complete",' ||
  '"Version":1}');
INSERT INTO usage_ledger VALUES (0, NULL);

-- SQLite gives a new row the largest number plus one. With one writer the same works here, and unlike a sequence it
-- leaves no gaps and has no state outside the rows.
CREATE FUNCTION next_audit() RETURNS bigint LANGUAGE plpgsql AS $$ BEGIN
  RETURN (SELECT COALESCE(MAX(rowid), 0) + 1 FROM audit);
END $$;
ALTER TABLE audit ALTER rowid SET DEFAULT next_audit();
CREATE FUNCTION next_capacity_slot() RETURNS bigint LANGUAGE plpgsql AS $$ BEGIN
  RETURN (SELECT COALESCE(MAX(id), 0) + 1 FROM capacity_slot);
END $$;
ALTER TABLE capacity_slot ALTER id SET DEFAULT next_capacity_slot();
CREATE FUNCTION next_usage_event() RETURNS bigint LANGUAGE plpgsql AS $$ BEGIN
  RETURN (SELECT COALESCE(MAX(seq), 0) + 1 FROM usage_event);
END $$;
ALTER TABLE usage_event ALTER seq SET DEFAULT next_usage_event();
CREATE FUNCTION next_usage_history() RETURNS bigint LANGUAGE plpgsql AS $$ BEGIN
  RETURN (SELECT COALESCE(MAX(seq), 0) + 1 FROM usage_history);
END $$;
ALTER TABLE usage_history ALTER seq SET DEFAULT next_usage_history();
