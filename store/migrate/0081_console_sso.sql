-- It has at most one row, which belongs to no account.
CREATE TABLE console_sso_provider (
	id TEXT PRIMARY KEY,
	account_id TEXT NOT NULL,
	body TEXT NOT NULL
) STRICT;
CREATE INDEX console_sso_provider_account ON console_sso_provider (account_id, id);

CREATE TABLE console_sso_rule (
	id TEXT PRIMARY KEY,
	account_id TEXT NOT NULL,
	body TEXT NOT NULL
) STRICT;
CREATE INDEX console_sso_rule_account ON console_sso_rule (account_id, id);
