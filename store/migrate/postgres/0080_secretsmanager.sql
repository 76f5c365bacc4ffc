-- id is the ARN. expires is the end of the recovery window in milliseconds, or 0.
CREATE TABLE secretsmanager_secret (
  id text COLLATE "C" PRIMARY KEY,
  account_id text COLLATE "C" NOT NULL,
  name text COLLATE "C" NOT NULL,
  expires bigint NOT NULL,
  body text COLLATE "C" NOT NULL
);
CREATE UNIQUE INDEX secretsmanager_secret_name ON secretsmanager_secret (account_id, name);
CREATE INDEX secretsmanager_secret_account ON secretsmanager_secret (account_id, id);
CREATE INDEX secretsmanager_secret_expires ON secretsmanager_secret (expires);

-- The ciphertext of one version.
CREATE TABLE secretsmanager_value (
  id text COLLATE "C" PRIMARY KEY,
  account_id text COLLATE "C" NOT NULL,
  body text COLLATE "C" NOT NULL
);
CREATE INDEX secretsmanager_value_account ON secretsmanager_value (account_id, id);
