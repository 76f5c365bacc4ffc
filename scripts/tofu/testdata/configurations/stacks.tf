# CloudFormation.

resource "aws_cloudformation_stack" "network" {
  name       = "network"
  parameters = { Step = var.step }
  template_body = jsonencode({
    Parameters = { Step = { Type = "Number" } }
    Resources = {
      Vpc = {
        Type       = "AWS::EC2::VPC"
        Properties = { CidrBlock = "10.0.0.0/16", Tags = [{ Key = "parameter", Value = { Ref = "Step" } }] }
      }
    }
    Outputs = { Vpc = { Value = { Ref = "Vpc" }, Export = { Name = "vpc" } } }
  })
  policy_body = jsonencode({
    Statement = [{ Effect = "Allow", Action = "Update:Modify", Principal = "*", Resource = "*" }]
  })
}

resource "aws_cloudformation_stack" "yaml" {
  name               = "yaml-${var.step}"
  timeout_in_minutes = 5
  template_body      = <<-END
    Resources:
      Gateway:
        Type: AWS::EC2::InternetGateway
  END
}

data "aws_cloudformation_stack" "network" {
  name       = aws_cloudformation_stack.network.name
  depends_on = [aws_cloudformation_stack.network]
}

data "aws_cloudformation_export" "vpc" {
  name       = "vpc"
  depends_on = [aws_cloudformation_stack.network]
}

data "aws_vpc" "created" {
  id         = aws_cloudformation_stack.network.outputs.Vpc
  depends_on = [aws_cloudformation_stack.network]
}

output "checks" {
  value = {
    updated   = data.aws_vpc.created.tags.parameter == tostring(var.step)
    stack_tag = data.aws_vpc.created.tags.step == tostring(var.step)
    described = data.aws_cloudformation_stack.network.outputs.Vpc == data.aws_vpc.created.id
    exported  = data.aws_cloudformation_export.vpc.value == data.aws_vpc.created.id
    exporter  = data.aws_cloudformation_export.vpc.exporting_stack_id == aws_cloudformation_stack.network.id
  }
}
