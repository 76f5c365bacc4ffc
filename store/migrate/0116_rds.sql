-- id is a resource ID. due is 1 while the controller has yet to look at a change.
CREATE TABLE rds_database (
	id TEXT PRIMARY KEY,
	account_id TEXT NOT NULL,
	due INTEGER NOT NULL,
	vcpus INTEGER NOT NULL,
	storage_gib INTEGER NOT NULL,
	log_bytes INTEGER NOT NULL,
	body TEXT NOT NULL
) STRICT;
CREATE INDEX rds_database_account ON rds_database (account_id, id);
CREATE INDEX rds_database_due ON rds_database (due, id);

-- From here on, id is an ARN.
CREATE TABLE rds_instance (
	id TEXT PRIMARY KEY,
	account_id TEXT NOT NULL,
	database_id TEXT NOT NULL,
	resource_id TEXT NOT NULL,
	body TEXT NOT NULL
) STRICT;
CREATE INDEX rds_instance_account ON rds_instance (account_id, id);
CREATE INDEX rds_instance_database ON rds_instance (account_id, database_id, id);
CREATE INDEX rds_instance_resource ON rds_instance (account_id, resource_id, id);

CREATE TABLE rds_cluster (
	id TEXT PRIMARY KEY,
	account_id TEXT NOT NULL,
	database_id TEXT NOT NULL,
	body TEXT NOT NULL
) STRICT;
CREATE INDEX rds_cluster_account ON rds_cluster (account_id, id);
CREATE INDEX rds_cluster_database ON rds_cluster (account_id, database_id, id);

CREATE TABLE rds_snapshot (
	id TEXT PRIMARY KEY,
	account_id TEXT NOT NULL,
	database_id TEXT NOT NULL,
	source TEXT NOT NULL,
	disk TEXT NOT NULL,
	manual INTEGER NOT NULL,
	body TEXT NOT NULL
) STRICT;
CREATE INDEX rds_snapshot_account ON rds_snapshot (account_id, id);
CREATE INDEX rds_snapshot_database ON rds_snapshot (account_id, database_id, id);
CREATE INDEX rds_snapshot_source ON rds_snapshot (account_id, source, id);
CREATE INDEX rds_snapshot_disk ON rds_snapshot (account_id, disk, id);

CREATE TABLE rds_subnet_group (
	id TEXT PRIMARY KEY,
	account_id TEXT NOT NULL,
	body TEXT NOT NULL
) STRICT;
CREATE INDEX rds_subnet_group_account ON rds_subnet_group (account_id, id);

CREATE TABLE rds_parameter_group (
	id TEXT PRIMARY KEY,
	account_id TEXT NOT NULL,
	body TEXT NOT NULL
) STRICT;
CREATE INDEX rds_parameter_group_account ON rds_parameter_group (account_id, id);

CREATE TABLE rds_option_group (
	id TEXT PRIMARY KEY,
	account_id TEXT NOT NULL,
	body TEXT NOT NULL
) STRICT;
CREATE INDEX rds_option_group_account ON rds_option_group (account_id, id);

CREATE TABLE rds_subscription (
	id TEXT PRIMARY KEY,
	account_id TEXT NOT NULL,
	body TEXT NOT NULL
) STRICT;
CREATE INDEX rds_subscription_account ON rds_subscription (account_id, id);

-- id begins with the time. source is an identifier.
CREATE TABLE rds_event (
	id TEXT PRIMARY KEY,
	account_id TEXT NOT NULL,
	source TEXT NOT NULL,
	body TEXT NOT NULL
) STRICT;
CREATE INDEX rds_event_account ON rds_event (account_id, id);
CREATE INDEX rds_event_source ON rds_event (account_id, source, id);
