-- Site networks, the operator's grants of them to VPCs, and the tenants' associations.
CREATE TABLE site_network (id TEXT PRIMARY KEY, account_id TEXT NOT NULL, body TEXT NOT NULL) STRICT;

CREATE TABLE site_grant (
  id TEXT PRIMARY KEY, account_id TEXT NOT NULL, granted_vpc TEXT NOT NULL, body TEXT NOT NULL
) STRICT;
CREATE INDEX site_grant_account ON site_grant (account_id, id);
CREATE INDEX site_grant_vpc ON site_grant (granted_vpc);

CREATE TABLE site_association (
  id TEXT PRIMARY KEY, account_id TEXT NOT NULL, vpc_id TEXT NOT NULL, body TEXT NOT NULL
) STRICT;
CREATE INDEX site_association_account ON site_association (account_id, id);
CREATE INDEX site_association_vpc ON site_association (vpc_id);
