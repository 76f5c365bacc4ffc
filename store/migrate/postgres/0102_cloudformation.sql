-- deleted is a time in milliseconds, or 0. busy is the revision of a stack that has work to do, or 0.
CREATE TABLE cloudformation_stack (
  id text COLLATE "C" PRIMARY KEY,
  account_id text COLLATE "C" NOT NULL,
  name text COLLATE "C" NOT NULL,
  parent_id text COLLATE "C" NOT NULL,
  deleted bigint NOT NULL,
  busy bigint NOT NULL,
  detection text COLLATE "C" NOT NULL,
  body text COLLATE "C" NOT NULL
);
CREATE INDEX cloudformation_stack_account ON cloudformation_stack (account_id, id);
CREATE UNIQUE INDEX cloudformation_stack_name ON cloudformation_stack (account_id, name) WHERE deleted = 0;
CREATE INDEX cloudformation_stack_deleted ON cloudformation_stack (account_id, deleted);
CREATE INDEX cloudformation_stack_parent ON cloudformation_stack (parent_id);
CREATE INDEX cloudformation_stack_busy ON cloudformation_stack (busy);

CREATE TABLE cloudformation_version (
  id text COLLATE "C" PRIMARY KEY,
  account_id text COLLATE "C" NOT NULL,
  stack_id text COLLATE "C" NOT NULL REFERENCES cloudformation_stack (id) ON DELETE CASCADE,
  body text COLLATE "C" NOT NULL
);
CREATE INDEX cloudformation_version_account ON cloudformation_version (account_id, id);
CREATE INDEX cloudformation_version_stack ON cloudformation_version (stack_id);

CREATE TABLE cloudformation_resource (
  id text COLLATE "C" PRIMARY KEY,
  account_id text COLLATE "C" NOT NULL,
  stack_id text COLLATE "C" NOT NULL REFERENCES cloudformation_stack (id) ON DELETE CASCADE,
  logical_id text COLLATE "C" NOT NULL,
  body text COLLATE "C" NOT NULL
);
CREATE INDEX cloudformation_resource_account ON cloudformation_resource (account_id, id);
CREATE INDEX cloudformation_resource_stack ON cloudformation_resource (stack_id, logical_id);

CREATE TABLE cloudformation_events (
  id text COLLATE "C" PRIMARY KEY,
  account_id text COLLATE "C" NOT NULL,
  stack_id text COLLATE "C" NOT NULL REFERENCES cloudformation_stack (id) ON DELETE CASCADE,
  first bigint NOT NULL,
  body text COLLATE "C" NOT NULL
);
CREATE INDEX cloudformation_events_account ON cloudformation_events (account_id, id);
CREATE INDEX cloudformation_events_stack ON cloudformation_events (stack_id, first);

CREATE TABLE cloudformation_change_set (
  id text COLLATE "C" PRIMARY KEY,
  account_id text COLLATE "C" NOT NULL,
  stack_id text COLLATE "C" NOT NULL REFERENCES cloudformation_stack (id) ON DELETE CASCADE,
  name text COLLATE "C" NOT NULL,
  root_id text COLLATE "C" NOT NULL,
  version_id text COLLATE "C" NOT NULL,
  body text COLLATE "C" NOT NULL
);
CREATE INDEX cloudformation_change_set_account ON cloudformation_change_set (account_id, id);
CREATE INDEX cloudformation_change_set_stack ON cloudformation_change_set (stack_id, name);

CREATE TABLE cloudformation_export (
  id text COLLATE "C" PRIMARY KEY,
  account_id text COLLATE "C" NOT NULL,
  stack_id text COLLATE "C" NOT NULL REFERENCES cloudformation_stack (id) ON DELETE CASCADE,
  body text COLLATE "C" NOT NULL
);
CREATE INDEX cloudformation_export_account ON cloudformation_export (account_id, id);
CREATE INDEX cloudformation_export_stack ON cloudformation_export (stack_id);

CREATE TABLE cloudformation_import (
  id text COLLATE "C" PRIMARY KEY,
  account_id text COLLATE "C" NOT NULL,
  stack_id text COLLATE "C" NOT NULL REFERENCES cloudformation_stack (id) ON DELETE CASCADE,
  name text COLLATE "C" NOT NULL,
  body text COLLATE "C" NOT NULL
);
CREATE INDEX cloudformation_import_account ON cloudformation_import (account_id, id);
CREATE INDEX cloudformation_import_stack ON cloudformation_import (stack_id);
CREATE INDEX cloudformation_import_name ON cloudformation_import (account_id, name);

CREATE TABLE cloudformation_signal (
  id text COLLATE "C" PRIMARY KEY,
  account_id text COLLATE "C" NOT NULL,
  stack_id text COLLATE "C" NOT NULL REFERENCES cloudformation_stack (id) ON DELETE CASCADE,
  target text COLLATE "C" NOT NULL,
  body text COLLATE "C" NOT NULL
);
CREATE INDEX cloudformation_signal_account ON cloudformation_signal (account_id, id);
CREATE INDEX cloudformation_signal_stack ON cloudformation_signal (stack_id, target);

CREATE TABLE cloudformation_drift (
  id text COLLATE "C" PRIMARY KEY REFERENCES cloudformation_resource (id) ON DELETE CASCADE,
  account_id text COLLATE "C" NOT NULL,
  stack_id text COLLATE "C" NOT NULL,
  body text COLLATE "C" NOT NULL
);
CREATE INDEX cloudformation_drift_account ON cloudformation_drift (account_id, id);
CREATE INDEX cloudformation_drift_stack ON cloudformation_drift (stack_id);
