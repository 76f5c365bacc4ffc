-- One row for each PCI device of each instance that holds a node. address is '' until the device is assigned.
-- preemption is the instance's.
CREATE TABLE device_claim (
  id TEXT PRIMARY KEY, account_id TEXT NOT NULL, instance_id TEXT NOT NULL, node TEXT NOT NULL, model TEXT NOT NULL,
  address TEXT NOT NULL, preemption TEXT NOT NULL, body TEXT NOT NULL
) STRICT;
CREATE INDEX device_claim_account ON device_claim (account_id, id);
CREATE INDEX device_claim_instance ON device_claim (instance_id, id);
CREATE INDEX device_claim_node ON device_claim (node, id);
CREATE UNIQUE INDEX device_claim_address ON device_claim (node, address) WHERE address <> '';

-- The devices of each slot. slot_cpus turns idle_cpus into a number of slots; it matters only with devices.
ALTER TABLE capacity_reservation ADD COLUMN device_model TEXT NOT NULL DEFAULT '';
ALTER TABLE capacity_reservation ADD COLUMN devices INTEGER NOT NULL DEFAULT 0;
ALTER TABLE capacity_reservation ADD COLUMN slot_cpus INTEGER NOT NULL DEFAULT 1;
