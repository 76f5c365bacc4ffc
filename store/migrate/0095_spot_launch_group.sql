-- Set while the request is open or has an instance.
ALTER TABLE spot_request ADD COLUMN launch_group TEXT;
CREATE INDEX spot_request_launch_group ON spot_request (account_id, launch_group, id) WHERE launch_group IS NOT NULL;
