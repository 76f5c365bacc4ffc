-- due is when the policy has work to do, and planned when that was computed, both in milliseconds.
CREATE TABLE dlm_policy (
	id TEXT PRIMARY KEY,
	account_id TEXT NOT NULL,
	due INTEGER NOT NULL,
	planned INTEGER NOT NULL,
	body TEXT NOT NULL
) STRICT;
CREATE INDEX dlm_policy_account ON dlm_policy (account_id, id);
CREATE INDEX dlm_policy_due ON dlm_policy (due);
CREATE INDEX dlm_policy_planned ON dlm_policy (planned);

-- What one run of a policy made of a target, which is a volume or an instance.
CREATE TABLE dlm_backup (
	id TEXT PRIMARY KEY,
	account_id TEXT NOT NULL,
	policy_id TEXT NOT NULL REFERENCES dlm_policy (id) ON DELETE CASCADE,
	target TEXT NOT NULL,
	run INTEGER NOT NULL,
	body TEXT NOT NULL
) STRICT;
CREATE INDEX dlm_backup_account ON dlm_backup (account_id, id);
CREATE UNIQUE INDEX dlm_backup_run ON dlm_backup (policy_id, target, run);
