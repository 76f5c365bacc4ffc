-- What every MySQL database starts with. The server reads this file line by line, and not as the client does.

-- The supervisor. With skip_name_resolve, localhost matches only the Unix socket, which only the supervisor can reach.
CREATE USER rdsadmin@localhost WITH MAX_USER_CONNECTIONS 1000 PASSWORD EXPIRE NEVER;
GRANT ALL ON *.* TO rdsadmin@localhost WITH GRANT OPTION;
DROP USER root@localhost;

-- The primary commits a change here to learn that its standby has all earlier commits.
CREATE TABLE mysql.rds_heartbeat (id INT PRIMARY KEY, beats BIGINT NOT NULL) STATS_PERSISTENT=0;
INSERT INTO mysql.rds_heartbeat VALUES (1, 0);

-- The last promotion, from which replicas learn whether they have transactions that the new primary lacks.
CREATE TABLE mysql.rds_promotion (id INT PRIMARY KEY, server_uuid CHAR(36), inherited LONGTEXT) STATS_PERSISTENT=0;

-- Replication disables every scheduled event. This table says which of them were disabled on the primary too.
CREATE TABLE mysql.rds_disabled_events (db VARBINARY(256), name VARBINARY(256), PRIMARY KEY (db, name))
	STATS_PERSISTENT=0;

-- The master user lacks the privilege to end other users' sessions, which would also admit it to a closed server.
delimiter $$
CREATE DEFINER=rdsadmin@localhost PROCEDURE mysql.rds_check_thread(thread BIGINT UNSIGNED)
IF NOT EXISTS (SELECT 1 FROM information_schema.processlist
	WHERE id = thread AND user NOT IN ('rdsadmin', 'rdsrepladmin', 'system user', 'event_scheduler')) THEN
	SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO = 1094, MESSAGE_TEXT = 'Unknown thread id, or that of a system account';
END IF$$
CREATE DEFINER=rdsadmin@localhost PROCEDURE mysql.rds_kill(thread BIGINT UNSIGNED)
BEGIN
	CALL mysql.rds_check_thread(thread);
	KILL CONNECTION thread;
END$$
CREATE DEFINER=rdsadmin@localhost PROCEDURE mysql.rds_kill_query(thread BIGINT UNSIGNED)
BEGIN
	CALL mysql.rds_check_thread(thread);
	KILL QUERY thread;
END$$

-- With log_output=TABLE, these make room. The rows stay in a backup table until the next call.
CREATE DEFINER=rdsadmin@localhost PROCEDURE mysql.rds_rotate_general_log()
BEGIN
	DROP TABLE IF EXISTS mysql.general_log_new, mysql.general_log_backup;
	CREATE TABLE mysql.general_log_new LIKE mysql.general_log;
	RENAME TABLE mysql.general_log TO mysql.general_log_backup, mysql.general_log_new TO mysql.general_log;
END$$
CREATE DEFINER=rdsadmin@localhost PROCEDURE mysql.rds_rotate_slow_log()
BEGIN
	DROP TABLE IF EXISTS mysql.slow_log_new, mysql.slow_log_backup;
	CREATE TABLE mysql.slow_log_new LIKE mysql.slow_log;
	RENAME TABLE mysql.slow_log TO mysql.slow_log_backup, mysql.slow_log_new TO mysql.slow_log;
END$$
delimiter ;
