-- id is the key ID. due is when it next rotates or is deleted, in Unix seconds, or 0.
CREATE TABLE kms_key (
	id TEXT PRIMARY KEY,
	account_id TEXT NOT NULL,
	managed INTEGER NOT NULL,
	due INTEGER NOT NULL,
	body TEXT NOT NULL
) STRICT;
CREATE INDEX kms_key_account ON kms_key (account_id, id);
CREATE INDEX kms_key_due ON kms_key (due);

-- id is the account's id, a slash, and the alias.
CREATE TABLE kms_alias (
	id TEXT PRIMARY KEY,
	account_id TEXT NOT NULL,
	key_id TEXT NOT NULL,
	body TEXT NOT NULL
) STRICT;
CREATE INDEX kms_alias_account ON kms_alias (account_id, id);
CREATE INDEX kms_alias_key ON kms_alias (key_id, id);

-- id is the grant ID. grantee and retiring identify principals; see kms.Principal.
CREATE TABLE kms_grant (
	id TEXT PRIMARY KEY,
	account_id TEXT NOT NULL,
	key_id TEXT NOT NULL,
	grantee TEXT NOT NULL,
	retiring TEXT NOT NULL,
	body TEXT NOT NULL
) STRICT;
CREATE INDEX kms_grant_account ON kms_grant (account_id, id);
CREATE INDEX kms_grant_key ON kms_grant (key_id, id);
CREATE INDEX kms_grant_grantee ON kms_grant (key_id, grantee, id);
CREATE INDEX kms_grant_retiring ON kms_grant (retiring, id);
