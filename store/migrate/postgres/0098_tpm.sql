-- The TPM state of instances, sealed.
CREATE TABLE tpm (
  id text COLLATE "C" PRIMARY KEY REFERENCES instance ON DELETE CASCADE, generation bigint NOT NULL, serial bigint NOT NULL,
  data bytea NOT NULL
);
