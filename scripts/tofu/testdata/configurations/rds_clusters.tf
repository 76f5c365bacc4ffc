# RDS: a cluster with a reader, its snapshots, and a restore.

resource "aws_rds_cluster_parameter_group" "main" {
  family = "aurora-mysql8.0"

  parameter {
    name  = "character_set_server"
    value = local.first ? "latin1" : "utf8mb4"
  }
}

resource "aws_rds_cluster" "main" {
  cluster_identifier              = "main"
  engine                          = "aurora-mysql"
  engine_version                  = "8.0.mysql_aurora.3.08.0"
  database_name                   = "shop"
  master_username                 = "admin"
  master_password                 = local.first ? "first-password" : null
  manage_master_user_password     = local.first ? null : true
  db_cluster_parameter_group_name = aws_rds_cluster_parameter_group.main.name
  backup_retention_period         = 7 * var.step
  preferred_backup_window         = "0${var.step}:00-0${var.step}:30"
  preferred_maintenance_window    = "sun:04:00-sun:05:00"
  enabled_cloudwatch_logs_exports = local.first ? ["error"] : ["slowquery"]
  storage_encrypted               = true
  deletion_protection             = local.first
  apply_immediately               = true
  skip_final_snapshot             = true

  serverlessv2_scaling_configuration {
    min_capacity = 0.5
    max_capacity = var.step
  }
}

resource "aws_rds_cluster_instance" "writer" {
  identifier         = "writer"
  cluster_identifier = aws_rds_cluster.main.id
  engine             = aws_rds_cluster.main.engine
  engine_version     = aws_rds_cluster.main.engine_version
  instance_class     = local.first ? "db.t4g.medium" : "db.serverless"
  apply_immediately  = true
}

resource "aws_rds_cluster_instance" "reader" {
  identifier         = "reader-${var.step}"
  cluster_identifier = aws_rds_cluster_instance.writer.cluster_identifier
  engine             = aws_rds_cluster.main.engine
  instance_class     = "db.serverless"
  promotion_tier     = 2
}

resource "aws_db_cluster_snapshot" "main" {
  db_cluster_identifier          = aws_rds_cluster_instance.writer.cluster_identifier
  db_cluster_snapshot_identifier = "main"
}

resource "aws_rds_cluster_snapshot_copy" "main" {
  source_db_cluster_snapshot_identifier = aws_db_cluster_snapshot.main.db_cluster_snapshot_arn
  target_db_cluster_snapshot_identifier = "copy"
  kms_key_id                            = aws_rds_cluster.main.kms_key_id
}

resource "aws_rds_cluster" "restored" {
  cluster_identifier  = "restored"
  engine              = "aurora-mysql"
  snapshot_identifier = aws_db_cluster_snapshot.main.id
  skip_final_snapshot = true

  lifecycle {
    ignore_changes = [snapshot_identifier] # an import cannot know it
  }
}

data "aws_rds_cluster" "main" {
  cluster_identifier = aws_rds_cluster.main.id
  depends_on         = [aws_rds_cluster_instance.reader]
}

output "checks" {
  value = {
    members  = data.aws_rds_cluster.main.cluster_members == toset(["writer", "reader-${var.step}"])
    writer   = aws_rds_cluster_instance.writer.writer != aws_rds_cluster_instance.reader.writer
    readers  = strcontains(data.aws_rds_cluster.main.reader_endpoint, ".cluster-ro-")
    secret   = local.first != can(data.aws_rds_cluster.main.master_user_secret[0].secret_arn)
    restored = aws_rds_cluster.restored.database_name == "shop" && aws_rds_cluster.restored.storage_encrypted
  }
}
