-- id is a resource ID. due is 1 while the controller has yet to look at a change.
CREATE TABLE rds_database (
  id text COLLATE "C" PRIMARY KEY,
  account_id text COLLATE "C" NOT NULL,
  due bigint NOT NULL,
  vcpus bigint NOT NULL,
  storage_gib bigint NOT NULL,
  log_bytes bigint NOT NULL,
  body text COLLATE "C" NOT NULL
);
CREATE INDEX rds_database_account ON rds_database (account_id, id);
CREATE INDEX rds_database_due ON rds_database (due, id);

-- From here on, id is an ARN.
CREATE TABLE rds_instance (
  id text COLLATE "C" PRIMARY KEY,
  account_id text COLLATE "C" NOT NULL,
  database_id text COLLATE "C" NOT NULL,
  resource_id text COLLATE "C" NOT NULL,
  body text COLLATE "C" NOT NULL
);
CREATE INDEX rds_instance_account ON rds_instance (account_id, id);
CREATE INDEX rds_instance_database ON rds_instance (account_id, database_id, id);
CREATE INDEX rds_instance_resource ON rds_instance (account_id, resource_id, id);

CREATE TABLE rds_cluster (
  id text COLLATE "C" PRIMARY KEY,
  account_id text COLLATE "C" NOT NULL,
  database_id text COLLATE "C" NOT NULL,
  body text COLLATE "C" NOT NULL
);
CREATE INDEX rds_cluster_account ON rds_cluster (account_id, id);
CREATE INDEX rds_cluster_database ON rds_cluster (account_id, database_id, id);

CREATE TABLE rds_snapshot (
  id text COLLATE "C" PRIMARY KEY,
  account_id text COLLATE "C" NOT NULL,
  database_id text COLLATE "C" NOT NULL,
  source text COLLATE "C" NOT NULL,
  disk text COLLATE "C" NOT NULL,
  manual bigint NOT NULL,
  body text COLLATE "C" NOT NULL
);
CREATE INDEX rds_snapshot_account ON rds_snapshot (account_id, id);
CREATE INDEX rds_snapshot_database ON rds_snapshot (account_id, database_id, id);
CREATE INDEX rds_snapshot_source ON rds_snapshot (account_id, source, id);
CREATE INDEX rds_snapshot_disk ON rds_snapshot (account_id, disk, id);

CREATE TABLE rds_subnet_group (
  id text COLLATE "C" PRIMARY KEY,
  account_id text COLLATE "C" NOT NULL,
  body text COLLATE "C" NOT NULL
);
CREATE INDEX rds_subnet_group_account ON rds_subnet_group (account_id, id);

CREATE TABLE rds_parameter_group (
  id text COLLATE "C" PRIMARY KEY,
  account_id text COLLATE "C" NOT NULL,
  body text COLLATE "C" NOT NULL
);
CREATE INDEX rds_parameter_group_account ON rds_parameter_group (account_id, id);

CREATE TABLE rds_option_group (
  id text COLLATE "C" PRIMARY KEY,
  account_id text COLLATE "C" NOT NULL,
  body text COLLATE "C" NOT NULL
);
CREATE INDEX rds_option_group_account ON rds_option_group (account_id, id);

CREATE TABLE rds_subscription (
  id text COLLATE "C" PRIMARY KEY,
  account_id text COLLATE "C" NOT NULL,
  body text COLLATE "C" NOT NULL
);
CREATE INDEX rds_subscription_account ON rds_subscription (account_id, id);

-- id begins with the time. source is an identifier.
CREATE TABLE rds_event (
  id text COLLATE "C" PRIMARY KEY,
  account_id text COLLATE "C" NOT NULL,
  source text COLLATE "C" NOT NULL,
  body text COLLATE "C" NOT NULL
);
CREATE INDEX rds_event_account ON rds_event (account_id, id);
CREATE INDEX rds_event_source ON rds_event (account_id, source, id);
