-- Users, groups, roles and instance profiles. id is the unique ID, and name is in lower case.
CREATE TABLE iam_entity (
	id TEXT PRIMARY KEY,
	account_id TEXT NOT NULL,
	type TEXT NOT NULL,
	name TEXT NOT NULL,
	body TEXT NOT NULL
) STRICT;
CREATE INDEX iam_entity_account ON iam_entity (account_id, id);
CREATE UNIQUE INDEX iam_entity_name ON iam_entity (account_id, type, name);

-- Customer managed policies with their versions. id is the unique ID, and name is in lower case.
CREATE TABLE iam_policy (
	id TEXT PRIMARY KEY,
	account_id TEXT NOT NULL,
	name TEXT NOT NULL,
	body TEXT NOT NULL
) STRICT;
CREATE INDEX iam_policy_account ON iam_policy (account_id, id);
CREATE UNIQUE INDEX iam_policy_name ON iam_policy (account_id, name);

-- An account's password policy and its other settings. id is the account's.
CREATE TABLE iam_account (
	id TEXT PRIMARY KEY,
	account_id TEXT NOT NULL,
	body TEXT NOT NULL
) STRICT;
CREATE INDEX iam_account_account ON iam_account (account_id, id);

-- The operator's limit on all principals of an account. id is the account's.
CREATE TABLE iam_account_policy (
	id TEXT PRIMARY KEY,
	account_id TEXT NOT NULL,
	body TEXT NOT NULL
) STRICT;
CREATE INDEX iam_account_policy_account ON iam_account_policy (account_id, id);

-- id is the user's unique ID.
CREATE TABLE iam_login_profile (
	id TEXT PRIMARY KEY,
	account_id TEXT NOT NULL,
	body TEXT NOT NULL
) STRICT;
CREATE INDEX iam_login_profile_account ON iam_login_profile (account_id, id);

-- id is the ARN, which is also the serial number. user_id is '' while it is unassigned.
CREATE TABLE iam_mfa_device (
	id TEXT PRIMARY KEY,
	account_id TEXT NOT NULL,
	user_id TEXT NOT NULL,
	body TEXT NOT NULL
) STRICT;
CREATE INDEX iam_mfa_device_account ON iam_mfa_device (account_id, id);
CREATE INDEX iam_mfa_device_user ON iam_mfa_device (account_id, user_id, id);

-- id is the ARN.
CREATE TABLE iam_oidc_provider (
	id TEXT PRIMARY KEY,
	account_id TEXT NOT NULL,
	body TEXT NOT NULL
) STRICT;
CREATE INDEX iam_oidc_provider_account ON iam_oidc_provider (account_id, id);

-- id is the unique ID, and name is in lower case.
CREATE TABLE iam_server_certificate (
	id TEXT PRIMARY KEY,
	account_id TEXT NOT NULL,
	name TEXT NOT NULL,
	body TEXT NOT NULL
) STRICT;
CREATE INDEX iam_server_certificate_account ON iam_server_certificate (account_id, id);
CREATE UNIQUE INDEX iam_server_certificate_name ON iam_server_certificate (account_id, name);
