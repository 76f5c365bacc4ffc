-- Site networks, the operator's grants of them to VPCs, and the tenants' associations.
CREATE TABLE site_network (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, body text COLLATE "C" NOT NULL
);

CREATE TABLE site_grant (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, granted_vpc text COLLATE "C" NOT NULL,
  body text COLLATE "C" NOT NULL
);
CREATE INDEX site_grant_account ON site_grant (account_id, id);
CREATE INDEX site_grant_vpc ON site_grant (granted_vpc);

CREATE TABLE site_association (
  id text COLLATE "C" PRIMARY KEY, account_id text COLLATE "C" NOT NULL, vpc_id text COLLATE "C" NOT NULL,
  body text COLLATE "C" NOT NULL
);
CREATE INDEX site_association_account ON site_association (account_id, id);
CREATE INDEX site_association_vpc ON site_association (vpc_id);
