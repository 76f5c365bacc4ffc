-- Unless a comment says otherwise, id is an ARN.
CREATE TABLE lambda_function (
  id text COLLATE "C" PRIMARY KEY,
  account_id text COLLATE "C" NOT NULL,
  reserved bigint NOT NULL,
  body text COLLATE "C" NOT NULL
);
CREATE INDEX lambda_function_account ON lambda_function (account_id, id);

-- sort_key orders the versions by function and number.
CREATE TABLE lambda_version (
  id text COLLATE "C" PRIMARY KEY,
  account_id text COLLATE "C" NOT NULL,
  sort_key text COLLATE "C" NOT NULL,
  body text COLLATE "C" NOT NULL
);
CREATE INDEX lambda_version_account ON lambda_version (account_id, sort_key);

CREATE TABLE lambda_alias (
  id text COLLATE "C" PRIMARY KEY,
  account_id text COLLATE "C" NOT NULL,
  body text COLLATE "C" NOT NULL
);
CREATE INDEX lambda_alias_account ON lambda_alias (account_id, id);
CREATE TABLE lambda_alias_term (
  id text COLLATE "C" NOT NULL REFERENCES lambda_alias (id) ON DELETE CASCADE, term text COLLATE "C" NOT NULL,
  owner text COLLATE "C" NOT NULL, sort_key text COLLATE "C" NOT NULL, PRIMARY KEY (id, term)
);
CREATE INDEX lambda_alias_term_lookup ON lambda_alias_term (owner, term, sort_key);

-- sort_key orders the versions by layer, and then from the newest.
CREATE TABLE lambda_layer (
  id text COLLATE "C" PRIMARY KEY,
  account_id text COLLATE "C" NOT NULL,
  sort_key text COLLATE "C" NOT NULL,
  body text COLLATE "C" NOT NULL
);
CREATE INDEX lambda_layer_account ON lambda_layer (account_id, sort_key);
CREATE TABLE lambda_layer_term (
  id text COLLATE "C" NOT NULL REFERENCES lambda_layer (id) ON DELETE CASCADE, term text COLLATE "C" NOT NULL,
  owner text COLLATE "C" NOT NULL, sort_key text COLLATE "C" NOT NULL, PRIMARY KEY (id, term)
);
CREATE INDEX lambda_layer_term_lookup ON lambda_layer_term (owner, term, sort_key);

-- The last version number of a function or a layer.
CREATE TABLE lambda_counter (
  id text COLLATE "C" PRIMARY KEY,
  account_id text COLLATE "C" NOT NULL,
  body text COLLATE "C" NOT NULL
);
CREATE INDEX lambda_counter_account ON lambda_counter (account_id, id);

-- id is the name of a file in the object store. expires is in milliseconds, or 0 while the file is in use.
CREATE TABLE lambda_code (
  id text COLLATE "C" PRIMARY KEY,
  account_id text COLLATE "C" NOT NULL,
  size bigint NOT NULL,
  expires bigint NOT NULL,
  body text COLLATE "C" NOT NULL
);
CREATE INDEX lambda_code_account ON lambda_code (account_id, id);
CREATE INDEX lambda_code_expires ON lambda_code (expires);

CREATE TABLE lambda_permission (
  id text COLLATE "C" PRIMARY KEY,
  account_id text COLLATE "C" NOT NULL,
  body text COLLATE "C" NOT NULL
);
CREATE INDEX lambda_permission_account ON lambda_permission (account_id, id);

CREATE TABLE lambda_event_config (
  id text COLLATE "C" PRIMARY KEY,
  account_id text COLLATE "C" NOT NULL,
  body text COLLATE "C" NOT NULL
);
CREATE INDEX lambda_event_config_account ON lambda_event_config (account_id, id);

CREATE TABLE lambda_url (
  id text COLLATE "C" PRIMARY KEY,
  account_id text COLLATE "C" NOT NULL,
  label text COLLATE "C" NOT NULL,
  body text COLLATE "C" NOT NULL
);
CREATE INDEX lambda_url_account ON lambda_url (account_id, id);
CREATE UNIQUE INDEX lambda_url_label ON lambda_url (label);

CREATE TABLE lambda_mapping (
  id text COLLATE "C" PRIMARY KEY,
  account_id text COLLATE "C" NOT NULL,
  function_arn text COLLATE "C" NOT NULL,
  source_arn text COLLATE "C" NOT NULL,
  enabled bigint NOT NULL,
  body text COLLATE "C" NOT NULL
);
CREATE INDEX lambda_mapping_account ON lambda_mapping (account_id, id);
CREATE INDEX lambda_mapping_function ON lambda_mapping (account_id, function_arn, id);
CREATE INDEX lambda_mapping_source ON lambda_mapping (account_id, source_arn, id);
CREATE INDEX lambda_mapping_enabled ON lambda_mapping (enabled, id);
