CREATE TABLE device_claim (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, instance_id text COLLATE "C" NOT NULL,
  node text COLLATE "C" NOT NULL, model text COLLATE "C" NOT NULL, address text COLLATE "C" NOT NULL,
  preemption text COLLATE "C" NOT NULL, body text COLLATE "C" NOT NULL
);
CREATE INDEX device_claim_account ON device_claim (account_id, id);
CREATE INDEX device_claim_instance ON device_claim (instance_id, id);
CREATE INDEX device_claim_node ON device_claim (node, id);
CREATE UNIQUE INDEX device_claim_address ON device_claim (node, address) WHERE address <> '';

ALTER TABLE capacity_reservation ADD COLUMN device_model text COLLATE "C" NOT NULL DEFAULT '';
ALTER TABLE capacity_reservation ADD COLUMN devices bigint NOT NULL DEFAULT 0;
ALTER TABLE capacity_reservation ADD COLUMN slot_cpus bigint NOT NULL DEFAULT 1;
