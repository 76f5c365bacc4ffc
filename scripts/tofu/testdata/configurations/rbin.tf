# Retention rules of the Recycle Bin.

resource "aws_rbin_rule" "tagged" {
  description   = "step ${var.step}"
  resource_type = "EBS_SNAPSHOT"
  tags          = { Name = "rule-${var.step}" }

  resource_tags {
    resource_tag_key   = "keep"
    resource_tag_value = "step-${var.step}"
  }

  retention_period {
    retention_period_unit  = "DAYS"
    retention_period_value = 10 + var.step
  }
}

resource "aws_rbin_rule" "region" {
  resource_type = "EC2_IMAGE"

  exclude_resource_tags {
    resource_tag_key = "scratch-${var.step}"
  }

  retention_period {
    retention_period_unit  = "DAYS"
    retention_period_value = 7
  }
}

resource "aws_rbin_rule" "replaced" {
  resource_type = local.first ? "EBS_SNAPSHOT" : "EBS_VOLUME"

  retention_period {
    retention_period_unit  = "DAYS"
    retention_period_value = 3
  }
}

output "checks" {
  value = {
    available = aws_rbin_rule.tagged.status == "available"
  }
}
