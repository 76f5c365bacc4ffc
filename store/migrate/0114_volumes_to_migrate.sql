-- eucad status counts these. No launch writes to it.
CREATE INDEX volume_to_migrate ON volume (id) WHERE node <> '' AND type <> 'instance-store';
