-- What snapshots take of their account's limit.
ALTER TABLE snapshot ADD COLUMN size_gib INTEGER NOT NULL DEFAULT 0;
UPDATE snapshot SET size_gib = COALESCE(body ->> 'SizeGiB', 0) WHERE json_valid(body);
