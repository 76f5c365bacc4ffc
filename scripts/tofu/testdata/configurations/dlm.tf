# Data Lifecycle Manager.

resource "aws_iam_role" "dlm" {
  name = "dlm-${var.step}"
  assume_role_policy = jsonencode({
    Version   = "2012-10-17"
    Statement = [{ Effect = "Allow", Action = "sts:AssumeRole", Principal = { Service = "dlm.amazonaws.com" } }]
  })
}

resource "aws_dlm_lifecycle_policy" "volumes" {
  description        = "step ${var.step}"
  execution_role_arn = aws_iam_role.dlm.arn
  tags               = local.first ? { a = "b", c = "d" } : { e = "f" }

  policy_details {
    resource_types = ["VOLUME"]
    target_tags    = { backup = "step ${var.step}" }

    schedule {
      name        = "daily"
      copy_tags   = true
      tags_to_add = { kind = "daily" }
      create_rule {
        interval = 24
      }
      retain_rule {
        count = 7 * var.step
      }
    }
  }
}

resource "aws_dlm_lifecycle_policy" "images" {
  description        = "images"
  execution_role_arn = aws_iam_role.dlm.arn
  state              = local.first ? "ENABLED" : "DISABLED"

  policy_details {
    policy_type    = "IMAGE_MANAGEMENT"
    resource_types = ["INSTANCE"]
    target_tags    = { backup = "image" }
    parameters {
      no_reboot = true
    }

    schedule {
      name          = "weekly"
      variable_tags = { source = "$(instance-id)" }
      create_rule {
        cron_expression = "cron(0 ${var.step} ? * SUN *)"
      }
      retain_rule {
        interval      = 3
        interval_unit = "MONTHS"
      }
    }
  }
}

output "checks" {
  value = {
    arn = endswith(aws_dlm_lifecycle_policy.volumes.arn, ":policy/${aws_dlm_lifecycle_policy.volumes.id}")
  }
}
