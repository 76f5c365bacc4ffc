-- id is the SHA-256 of the session's token. expires is in Unix seconds.
CREATE TABLE console_session (
	id TEXT PRIMARY KEY,
	account_id TEXT NOT NULL,
	expires INTEGER NOT NULL,
	body TEXT NOT NULL
) STRICT;
CREATE INDEX console_session_account ON console_session (account_id, id);
CREATE INDEX console_session_expires ON console_session (expires);
