# Secrets Manager.

resource "aws_kms_key" "secrets" {}

resource "aws_secretsmanager_secret" "db" {
  name                    = "app/db"
  description             = "step ${var.step}"
  kms_key_id              = local.first ? null : aws_kms_key.secrets.arn
  recovery_window_in_days = 0
  tags                    = local.first ? { a = "b" } : { c = "d" }
}

resource "aws_secretsmanager_secret" "recoverable" {
  name_prefix = "token-"
}

resource "aws_secretsmanager_secret_version" "db" {
  secret_id     = aws_secretsmanager_secret.db.id
  secret_string = "secret ${var.step}"
}

resource "aws_secretsmanager_secret_version" "binary" {
  secret_id      = aws_secretsmanager_secret.recoverable.id
  secret_binary  = base64encode("bytes")
  version_stages = ["AWSCURRENT", "step-${var.step}"]
}

resource "aws_secretsmanager_secret_policy" "db" {
  secret_arn          = aws_secretsmanager_secret.db.arn
  block_public_policy = true
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [{
      Sid       = "Step${var.step}"
      Effect    = "Allow"
      Principal = { AWS = "arn:aws:iam::${data.aws_caller_identity.me.account_id}:root" }
      Action    = "secretsmanager:GetSecretValue"
      Resource  = "*"
    }]
  })
}

data "aws_secretsmanager_secret" "db" {
  name       = "app/db"
  depends_on = [aws_secretsmanager_secret_policy.db]
}

data "aws_secretsmanager_secret_version" "db" {
  secret_id  = "app/db"
  depends_on = [aws_secretsmanager_secret_version.db]
}

data "aws_secretsmanager_secrets" "app" {
  filter {
    name   = "name"
    values = ["app/"]
  }
  depends_on = [aws_secretsmanager_secret.db, aws_secretsmanager_secret.recoverable]
}

data "aws_secretsmanager_random_password" "new" {
  password_length = 20
}

output "checks" {
  sensitive = true
  value = {
    decrypted = data.aws_secretsmanager_secret_version.db.secret_string == "secret ${var.step}"
    policy    = strcontains(data.aws_secretsmanager_secret.db.policy, "Step${var.step}")
    filtered  = data.aws_secretsmanager_secrets.app.names == toset(["app/db"])
    password  = length(data.aws_secretsmanager_random_password.new.random_password) == 20
  }
}
