-- The TPM state of instances, sealed.
CREATE TABLE tpm (
  id TEXT PRIMARY KEY REFERENCES instance ON DELETE CASCADE, generation INTEGER NOT NULL, serial INTEGER NOT NULL,
  data BLOB NOT NULL
) STRICT;
