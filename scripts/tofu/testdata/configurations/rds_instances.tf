# RDS: instances with their groups, a replica, snapshots and restores.

data "aws_availability_zones" "all" {}

resource "aws_vpc" "main" {
  cidr_block = "10.0.0.0/16"
}

resource "aws_subnet" "a" {
  vpc_id            = aws_vpc.main.id
  cidr_block        = "10.0.1.0/24"
  availability_zone = data.aws_availability_zones.all.names[0]
}

resource "aws_subnet" "b" {
  vpc_id            = aws_vpc.main.id
  cidr_block        = "10.0.2.0/24"
  availability_zone = data.aws_availability_zones.all.names[1]
}

resource "aws_security_group" "db" {
  vpc_id = aws_vpc.main.id
}

resource "aws_kms_key" "db" {}

resource "aws_db_subnet_group" "main" {
  description = "step ${var.step}"
  subnet_ids  = [aws_subnet.a.id, aws_subnet.b.id]
}

data "aws_rds_engine_version" "postgres" {
  engine  = "postgres"
  version = "17"
  latest  = true
}

data "aws_rds_orderable_db_instance" "small" {
  engine                     = "postgres"
  engine_version             = data.aws_rds_engine_version.postgres.version_actual
  storage_type               = "gp3"
  preferred_instance_classes = [local.first ? "db.t4g.micro" : "db.t4g.small"]
}

resource "aws_db_parameter_group" "main" {
  family = data.aws_rds_engine_version.postgres.parameter_group_family

  parameter {
    name  = local.first ? "work_mem" : "log_min_duration_statement"
    value = 8192
  }
  parameter {
    name         = "max_connections"
    value        = 50 * var.step
    apply_method = "pending-reboot"
  }
}

resource "aws_db_instance" "main" {
  identifier                      = "main"
  engine                          = "postgres"
  engine_version                  = "17"
  instance_class                  = data.aws_rds_orderable_db_instance.small.instance_class
  allocated_storage               = 20 * var.step
  max_allocated_storage           = 100
  storage_type                    = "gp3"
  storage_encrypted               = true
  kms_key_id                      = aws_kms_key.db.arn
  db_name                         = "shop"
  username                        = "ann"
  password                        = "password-${var.step}"
  db_subnet_group_name            = aws_db_subnet_group.main.name
  parameter_group_name            = aws_db_parameter_group.main.name
  vpc_security_group_ids          = [aws_security_group.db.id]
  multi_az                        = !local.first
  backup_retention_period         = 7 * var.step
  backup_window                   = "0${var.step}:00-0${var.step}:30"
  maintenance_window              = "Sun:04:00-Sun:05:00"
  enabled_cloudwatch_logs_exports = local.first ? [] : ["postgresql"]
  performance_insights_enabled    = local.first
  copy_tags_to_snapshot           = true
  apply_immediately               = true
  skip_final_snapshot             = true
}

resource "aws_db_instance" "replica" {
  identifier            = "replica"
  replicate_source_db   = aws_db_instance.main.identifier
  instance_class        = "db.t4g.micro"
  storage_encrypted     = true
  max_allocated_storage = 100
  apply_immediately     = true
  skip_final_snapshot   = true
}

resource "aws_db_instance" "recovered" {
  identifier           = "recovered"
  instance_class       = "db.t4g.micro"
  storage_encrypted    = true
  db_subnet_group_name = aws_db_subnet_group.main.name
  skip_final_snapshot  = true

  restore_to_point_in_time {
    source_db_instance_identifier = aws_db_instance.main.identifier
    use_latest_restorable_time    = true
  }
  lifecycle {
    ignore_changes = [restore_to_point_in_time] # an import cannot know it
  }
}

resource "aws_db_option_group" "mysql" {
  engine_name          = "mysql"
  major_engine_version = "8.0"
}

resource "aws_db_instance" "mysql" {
  identifier                  = "mysql"
  engine                      = "mysql"
  engine_version              = "8.0"
  instance_class              = "db.t3.micro"
  allocated_storage           = 20
  username                    = "admin"
  manage_master_user_password = true
  option_group_name           = aws_db_option_group.mysql.name
  multi_az                    = local.first
  publicly_accessible         = !local.first
  port                        = 3305 + var.step
  deletion_protection         = local.first
  apply_immediately           = true
  final_snapshot_identifier   = "final-${formatdate("hhmmss", plantimestamp())}"

  lifecycle {
    ignore_changes = [final_snapshot_identifier]
  }
}

resource "aws_db_snapshot" "mysql" {
  db_instance_identifier = aws_db_instance.mysql.identifier
  db_snapshot_identifier = "mysql"
}

resource "aws_db_snapshot_copy" "mysql" {
  source_db_snapshot_identifier = aws_db_snapshot.mysql.db_snapshot_arn
  target_db_snapshot_identifier = "copy-${var.step}"
}

resource "aws_db_instance" "restored" {
  identifier          = "restored"
  snapshot_identifier = aws_db_snapshot.mysql.id
  instance_class      = "db.t3.micro"
  password            = "another-password"
  skip_final_snapshot = true

  lifecycle {
    ignore_changes = [snapshot_identifier] # an import cannot know it
  }
}

resource "aws_sns_topic" "events" {}

resource "aws_db_event_subscription" "main" {
  sns_topic        = aws_sns_topic.events.arn
  source_type      = "db-instance"
  source_ids       = [local.first ? aws_db_instance.main.identifier : aws_db_instance.mysql.identifier]
  event_categories = local.first ? ["failover"] : ["failover", "low storage"]
}

data "aws_db_instance" "main" {
  db_instance_identifier = aws_db_instance.main.identifier
}

data "aws_db_snapshot" "newest" {
  db_instance_identifier = aws_db_snapshot.mysql.db_instance_identifier
  snapshot_type          = "manual"
  most_recent            = true
}

data "aws_secretsmanager_secret_version" "mysql" {
  secret_id = aws_db_instance.mysql.master_user_secret[0].secret_arn
}

output "checks" {
  sensitive = true
  value = {
    endpoint  = endswith(data.aws_db_instance.main.endpoint, ".us-east-1.rds.amazonaws.com:5432")
    standby   = data.aws_db_instance.main.multi_az == !local.first
    storage   = data.aws_db_instance.main.allocated_storage == 20 * var.step
    replica   = aws_db_instance.replica.db_name == "shop"
    recovered = aws_db_instance.recovered.username == "ann"
    restored  = aws_db_instance.restored.engine == "mysql"
    snapshot  = data.aws_db_snapshot.newest.engine == "mysql"
    secret    = jsondecode(data.aws_secretsmanager_secret_version.mysql.secret_string).username == "admin"
  }
}
