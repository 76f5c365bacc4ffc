-- impaired says that a running instance fails its system or instance status check.
ALTER TABLE instance ADD COLUMN impaired INTEGER NOT NULL DEFAULT 0;
CREATE INDEX instance_impaired ON instance (account_id, id) WHERE impaired = 1;
UPDATE instance SET impaired = 1 WHERE state = 'running' AND json_valid(body) AND
	(body -> 'Impaired' = 'true' OR body -> 'Unstartable' = 'true' OR body -> 'FailedBoot' = body -> 'Boot');
