-- The roles of a new database, for PostgreSQL's single-user mode, in which an empty line ends a statement.

-- The supervisor's own database, in which no user can set or create anything.
CREATE DATABASE rdsadmin STRATEGY file_copy;

REVOKE ALL ON DATABASE rdsadmin FROM PUBLIC;

-- Replicas log in as this role, and only for physical replication, which runs no SQL. It is a superuser because
-- PostgreSQL 15 lets CREATEROLE join, rename or drop every other role.
CREATE ROLE rdsrepladmin LOGIN SUPERUSER REPLICATION;

-- For the same reason, the roles that reach the server's files and programs must not exist.
DELETE FROM pg_authid WHERE rolname IN ('pg_execute_server_program', 'pg_read_server_files', 'pg_write_server_files');

CREATE ROLE rds_superuser;

GRANT pg_checkpoint, pg_monitor, pg_read_all_data, pg_signal_backend, pg_write_all_data TO rds_superuser
WITH ADMIN OPTION;

GRANT SET ON PARAMETER deadlock_timeout, log_lock_waits, log_min_duration_statement, log_statement, log_temp_files,
	session_replication_role, temp_file_limit, track_functions, track_io_timing TO rds_superuser;

-- The engine records the version of the guest's C library.
UPDATE pg_database SET datcollversion = NULL;
