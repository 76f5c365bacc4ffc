-- Existing access keys have no user, which makes them their account's root keys.
ALTER TABLE access_key ADD COLUMN user_id TEXT NOT NULL DEFAULT '';
DROP INDEX access_key_account;
CREATE INDEX access_key_account ON access_key (account_id, id);
CREATE INDEX access_key_user ON access_key (account_id, user_id, id);

-- JSON; '' for a root key.
ALTER TABLE audit ADD COLUMN principal TEXT NOT NULL DEFAULT '';
