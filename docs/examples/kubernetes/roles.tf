# The controllers run on the control plane, with its role. Workers need no permissions.

resource "aws_iam_role" "node" {
  for_each              = toset(["control-plane", "worker"])
  name                  = "k8s-${each.key}"
  force_detach_policies = true

  assume_role_policy = jsonencode({
    Version   = "2012-10-17"
    Statement = [{ Effect = "Allow", Action = "sts:AssumeRole", Principal = { Service = "ec2.amazonaws.com" } }]
  })
}

resource "aws_iam_instance_profile" "node" {
  for_each = aws_iam_role.node
  name     = each.value.name
  role     = each.value.name
}

resource "aws_iam_role_policy" "cloud_controller" {
  name = "cloud-controller"
  role = aws_iam_role.node["control-plane"].name

  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [{
      Effect   = "Allow"
      Action   = ["ec2:Describe*", "ec2:CreateSecurityGroup", "elasticloadbalancing:*"]
      Resource = "*"
      }, {
      Effect    = "Allow"
      Action    = "ec2:CreateTags"
      Resource  = "*"
      Condition = { StringEquals = { "ec2:CreateAction" = "CreateSecurityGroup" } }
      }, {
      Effect = "Allow"
      Action = [
        "ec2:AuthorizeSecurityGroupIngress", "ec2:RevokeSecurityGroupIngress", "ec2:DeleteSecurityGroup",
        "ec2:CreateRoute", "ec2:DeleteRoute", "ec2:CreateTags", "ec2:ModifyInstanceAttribute",
      ]
      Resource  = "*"
      Condition = { StringEquals = { for key, value in local.owned : "aws:ResourceTag/${key}" => value } }
    }]
  })
}
