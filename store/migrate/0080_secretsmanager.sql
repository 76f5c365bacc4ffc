-- id is the ARN. expires is the end of the recovery window in milliseconds, or 0.
CREATE TABLE secretsmanager_secret (
	id TEXT PRIMARY KEY,
	account_id TEXT NOT NULL,
	name TEXT NOT NULL,
	expires INTEGER NOT NULL,
	body TEXT NOT NULL
) STRICT;
CREATE UNIQUE INDEX secretsmanager_secret_name ON secretsmanager_secret (account_id, name);
CREATE INDEX secretsmanager_secret_account ON secretsmanager_secret (account_id, id);
CREATE INDEX secretsmanager_secret_expires ON secretsmanager_secret (expires);

-- The ciphertext of one version.
CREATE TABLE secretsmanager_value (
	id TEXT PRIMARY KEY,
	account_id TEXT NOT NULL,
	body TEXT NOT NULL
) STRICT;
CREATE INDEX secretsmanager_value_account ON secretsmanager_value (account_id, id);
