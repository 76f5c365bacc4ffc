# KMS keys, and the resources that use them.

locals {
  delegation = {
    Sid       = "Step${var.step}"
    Effect    = "Allow"
    Principal = { AWS = "arn:aws:iam::${data.aws_caller_identity.me.account_id}:root" }
    Action    = "kms:*"
    Resource  = "*"
  }
}

resource "aws_kms_key" "data" {
  description             = "step ${var.step}"
  deletion_window_in_days = 7
  enable_key_rotation     = true
  rotation_period_in_days = 100 * var.step
}

resource "aws_kms_key" "spare" {
  is_enabled = !local.first
  policy     = jsonencode({ Version = "2012-10-17", Statement = [local.delegation] })
}

resource "aws_kms_key_policy" "data" {
  key_id = aws_kms_key.data.id
  policy = jsonencode({ Version = "2012-10-17", Statement = [local.delegation] })
}

resource "aws_kms_alias" "current" {
  name          = "alias/current"
  target_key_id = local.first ? aws_kms_key.data.id : aws_kms_key.spare.id
}

resource "aws_iam_user" "grantee" {
  name = "grantee"
}

resource "aws_kms_grant" "decrypt" {
  name              = "step-${var.step}"
  key_id            = aws_kms_key.data.id
  grantee_principal = aws_iam_user.grantee.arn
  operations        = ["Decrypt"]
  constraints {
    encryption_context_equals = { team = "web" }
  }
}

resource "aws_kms_ciphertext" "password" {
  key_id    = aws_kms_key.data.id
  plaintext = "secret ${var.step}"
  context   = { team = "web" }
}

data "aws_kms_secrets" "password" {
  secret {
    name    = "password"
    payload = aws_kms_ciphertext.password.ciphertext_blob
    context = { team = "web" }
  }
}

data "aws_kms_key" "managed" {
  key_id = "alias/aws/s3"
}

resource "aws_ebs_default_kms_key" "default" {
  key_arn = aws_kms_key.data.arn
}

resource "aws_ebs_volume" "data" {
  availability_zone = "us-east-1a"
  size              = 1
  encrypted         = true
  kms_key_id        = aws_kms_key.data.arn
}

resource "aws_s3_bucket" "data" {
  bucket = "encrypted"
}

resource "aws_s3_bucket_server_side_encryption_configuration" "data" {
  bucket = aws_s3_bucket.data.bucket
  rule {
    bucket_key_enabled = local.first
    apply_server_side_encryption_by_default {
      sse_algorithm     = "aws:kms"
      kms_master_key_id = aws_kms_key.data.arn
    }
  }
}

resource "aws_s3_object" "data" {
  bucket  = aws_s3_bucket_server_side_encryption_configuration.data.bucket
  key     = "data"
  content = "step ${var.step}"
}

resource "aws_ssm_parameter" "secret" {
  name   = "/app/password"
  type   = "SecureString"
  key_id = aws_kms_key.data.arn
  value  = "secret ${var.step}"
}

output "checks" {
  value = {
    round_trip = nonsensitive(data.aws_kms_secrets.password.plaintext["password"] == "secret ${var.step}")
    managed    = data.aws_kms_key.managed.key_manager == "AWS"
    object_key = aws_s3_object.data.kms_key_id == aws_kms_key.data.arn
  }
}
