# Lambda, and its callers. The simulator runs no handler here; scripts/e2e does.

resource "aws_iam_role" "function" {
  name = "function"
  assume_role_policy = jsonencode({
    Version   = "2012-10-17"
    Statement = [{ Effect = "Allow", Action = "sts:AssumeRole", Principal = { Service = "lambda.amazonaws.com" } }]
  })
}

resource "aws_iam_role_policy_attachment" "function" {
  role       = aws_iam_role.function.name
  policy_arn = "arn:aws:iam::aws:policy/AdministratorAccess"
}

resource "aws_lambda_layer_version" "shared" {
  layer_name          = "shared"
  filename            = "function.zip"
  description         = "step ${var.step}"
  compatible_runtimes = ["python3.13"]
}

resource "aws_lambda_layer_version_permission" "other" {
  layer_name     = aws_lambda_layer_version.shared.layer_name
  version_number = aws_lambda_layer_version.shared.version
  statement_id   = "other"
  action         = "lambda:GetLayerVersion"
  principal      = var.other_account
}

resource "aws_sns_topic" "failed" {
  name = "failed"
}

resource "aws_lambda_function" "work" {
  function_name                  = "work"
  role                           = aws_iam_role.function.arn
  runtime                        = "python3.13"
  handler                        = "index.handler"
  filename                       = "function.zip"
  memory_size                    = 128 * var.step
  layers                         = [aws_lambda_layer_version.shared.arn]
  reserved_concurrent_executions = local.first ? -1 : 5
  publish                        = true
  environment {
    variables = { STEP = var.step }
  }
  dead_letter_config {
    target_arn = aws_sns_topic.failed.arn
  }
  logging_config {
    log_format = local.first ? "Text" : "JSON"
  }
  depends_on = [aws_iam_role_policy_attachment.function]
}

resource "aws_lambda_alias" "live" {
  name             = "live"
  function_name    = aws_lambda_function.work.function_name
  function_version = aws_lambda_function.work.version
}

resource "aws_lambda_function_event_invoke_config" "work" {
  function_name          = aws_lambda_function.work.function_name
  maximum_retry_attempts = var.step
  destination_config {
    on_failure {
      destination = aws_sns_topic.failed.arn
    }
  }
}

resource "aws_lambda_function_recursion_config" "work" {
  function_name  = aws_lambda_function.work.function_name
  recursive_loop = local.first ? "Allow" : "Terminate"
}

resource "aws_lambda_function_url" "work" {
  function_name      = aws_lambda_function.work.function_name
  authorization_type = "AWS_IAM"
  cors {
    allow_origins = ["https://step${var.step}.example.com"]
  }
}

resource "aws_sqs_queue" "jobs" {
  name = "jobs"
}

resource "aws_lambda_event_source_mapping" "jobs" {
  event_source_arn = aws_sqs_queue.jobs.arn
  function_name    = aws_lambda_function.work.arn
  batch_size       = var.step
  enabled          = local.first
}

resource "aws_lambda_permission" "secrets" {
  statement_id  = "secrets"
  function_name = aws_lambda_function.work.function_name
  action        = "lambda:InvokeFunction"
  principal     = "secretsmanager.amazonaws.com"
}

resource "aws_secretsmanager_secret" "rotated" {
  name                    = "rotated"
  recovery_window_in_days = 0
}

resource "aws_secretsmanager_secret_rotation" "rotated" {
  secret_id           = aws_secretsmanager_secret.rotated.id
  rotation_lambda_arn = aws_lambda_function.work.arn
  rotate_immediately  = false
  rotation_rules {
    automatically_after_days = 10 * var.step
  }
  depends_on = [aws_lambda_permission.secrets]
}

data "aws_lambda_function" "live" {
  function_name = aws_lambda_function.work.function_name
  qualifier     = aws_lambda_alias.live.name
  depends_on    = [aws_lambda_alias.live]
}

output "checks" {
  value = {
    code        = aws_lambda_function.work.code_sha256 == filebase64sha256("function.zip")
    environment = data.aws_lambda_function.live.environment[0].variables.STEP == tostring(var.step)
  }
}
