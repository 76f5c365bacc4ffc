-- What accounts use (package usage). A row of events is a commit's; the last one always stays, as
-- the meter's reading. The ledger has taken in all up to the row "upto", and made sheets of them.
CREATE TABLE usage_event (
  seq INTEGER PRIMARY KEY, at INTEGER NOT NULL, wall INTEGER NOT NULL, away INTEGER NOT NULL, lines TEXT NOT NULL
) STRICT;
CREATE TABLE usage_ledger (upto INTEGER NOT NULL, packed BLOB) STRICT;
INSERT INTO usage_ledger VALUES (0, NULL);
CREATE TABLE usage_sheet (
  day INTEGER NOT NULL, account TEXT NOT NULL, at INTEGER NOT NULL, packed BLOB NOT NULL, PRIMARY KEY (day, account)
) STRICT;

-- When things changed, for eucad events.
ALTER TABLE change ADD COLUMN wall INTEGER NOT NULL DEFAULT 0;
