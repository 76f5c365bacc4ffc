-- due is when the policy has work to do, and planned when that was computed, both in milliseconds.
CREATE TABLE dlm_policy (
  id text COLLATE "C" PRIMARY KEY,
  account_id text COLLATE "C" NOT NULL,
  due bigint NOT NULL,
  planned bigint NOT NULL,
  body text COLLATE "C" NOT NULL
);
CREATE INDEX dlm_policy_account ON dlm_policy (account_id, id);
CREATE INDEX dlm_policy_due ON dlm_policy (due);
CREATE INDEX dlm_policy_planned ON dlm_policy (planned);

-- What one run of a policy made of a target, which is a volume or an instance.
CREATE TABLE dlm_backup (
  id text COLLATE "C" PRIMARY KEY,
  account_id text COLLATE "C" NOT NULL,
  policy_id text COLLATE "C" NOT NULL REFERENCES dlm_policy (id) ON DELETE CASCADE,
  target text COLLATE "C" NOT NULL,
  run bigint NOT NULL,
  body text COLLATE "C" NOT NULL
);
CREATE INDEX dlm_backup_account ON dlm_backup (account_id, id);
CREATE UNIQUE INDEX dlm_backup_run ON dlm_backup (policy_id, target, run);
