-- It has at most one row, which belongs to no account.
CREATE TABLE console_sso_provider (
	id text COLLATE "C" PRIMARY KEY,
	account_id text COLLATE "C" NOT NULL,
	body text COLLATE "C" NOT NULL
);
CREATE INDEX console_sso_provider_account ON console_sso_provider (account_id, id);

CREATE TABLE console_sso_rule (
	id text COLLATE "C" PRIMARY KEY,
	account_id text COLLATE "C" NOT NULL,
	body text COLLATE "C" NOT NULL
);
CREATE INDEX console_sso_rule_account ON console_sso_rule (account_id, id);
