-- The tables stay as they are, but data migrations follow (store/migrate_data.go), and earlier releases would misread
-- their rows. This file makes those releases refuse the store, and has a copy saved for a rollback.
SELECT 1;
