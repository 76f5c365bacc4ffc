# Users, groups, roles, their policies and credentials.

data "aws_iam_policy_document" "read" {
  statement {
    actions   = local.first ? ["s3:GetObject"] : ["s3:GetObject", "s3:ListBucket"]
    resources = ["arn:aws:s3:::home/&{aws:username}/*", "arn:aws:s3:::home"]
  }
}

data "aws_iam_policy_document" "trust" {
  statement {
    actions = ["sts:AssumeRole"]
    principals {
      type        = "Service"
      identifiers = ["ec2.amazonaws.com"]
    }
  }
  statement {
    actions = ["sts:AssumeRole"]
    principals {
      type        = "AWS"
      identifiers = [aws_iam_user.alice.arn, "arn:aws:iam::${var.other_account}:root"]
    }
    condition {
      test     = "StringEquals"
      variable = "sts:ExternalId"
      values   = ["step ${var.step}"]
    }
  }
}

data "aws_iam_policy" "ssm" {
  name = "AmazonSSMManagedInstanceCore"
}

resource "aws_iam_policy" "read" {
  name        = "read"
  path        = "/team/"
  description = "Reads the home folder"
  policy      = data.aws_iam_policy_document.read.json
}

resource "aws_iam_policy" "shared" {
  name   = "shared-${var.step}"
  policy = data.aws_iam_policy_document.read.json
}

resource "aws_iam_account_password_policy" "strict" {
  minimum_password_length   = 10 + var.step
  require_numbers           = true
  password_reuse_prevention = 3
  max_password_age          = 90
}

resource "aws_iam_user" "alice" {
  name                 = "alice"
  path                 = "/team/"
  permissions_boundary = local.first ? aws_iam_policy.read.arn : "arn:aws:iam::aws:policy/PowerUserAccess"
  force_destroy        = true
}

resource "aws_iam_user" "bob" {
  name = "bob"
  path = "/step${var.step}/"
}

resource "aws_iam_access_key" "alice" {
  user   = aws_iam_user.alice.name
  status = local.first ? "Active" : "Inactive"
}

resource "aws_iam_user_login_profile" "alice" {
  user       = aws_iam_user.alice.name
  depends_on = [aws_iam_account_password_policy.strict]
  lifecycle {
    ignore_changes = [password_length] # which an import cannot know
  }
}

resource "aws_iam_virtual_mfa_device" "alice" {
  virtual_mfa_device_name = "alice"
}

resource "aws_iam_user_policy" "alice" {
  name   = "read"
  user   = aws_iam_user.alice.name
  policy = data.aws_iam_policy_document.read.json
}

resource "aws_iam_user_policies_exclusive" "alice" {
  user_name    = aws_iam_user.alice.name
  policy_names = [aws_iam_user_policy.alice.name]
}

resource "aws_iam_user_policy_attachment" "alice" {
  user       = aws_iam_user.alice.name
  policy_arn = aws_iam_policy.read.arn
}

resource "aws_iam_user_policy_attachments_exclusive" "alice" {
  user_name   = aws_iam_user.alice.name
  policy_arns = [aws_iam_user_policy_attachment.alice.policy_arn]
}

resource "aws_iam_group" "admins" {
  name = "admins"
  path = "/step${var.step}/"
}

resource "aws_iam_group" "staff" {
  name = "staff"
}

resource "aws_iam_user_group_membership" "alice" {
  user   = aws_iam_user.alice.name
  groups = [aws_iam_group.admins.name]
}

resource "aws_iam_group_membership" "staff" {
  name  = "staff"
  group = aws_iam_group.staff.name
  users = [aws_iam_user.bob.name]
}

resource "aws_iam_group_policy" "admins" {
  name   = "read"
  group  = aws_iam_group.admins.name
  policy = data.aws_iam_policy_document.read.json
}

resource "aws_iam_group_policies_exclusive" "admins" {
  group_name   = aws_iam_group.admins.name
  policy_names = [aws_iam_group_policy.admins.name]
}

resource "aws_iam_group_policy_attachment" "admins" {
  group      = aws_iam_group.admins.name
  policy_arn = "arn:aws:iam::aws:policy/AdministratorAccess"
}

resource "aws_iam_group_policy_attachments_exclusive" "admins" {
  group_name  = aws_iam_group.admins.name
  policy_arns = [aws_iam_group_policy_attachment.admins.policy_arn]
}

resource "aws_iam_policy_attachment" "shared" {
  name       = "shared"
  policy_arn = aws_iam_policy.shared.arn
  users      = [aws_iam_user.bob.name]
  groups     = [aws_iam_group.staff.name]
}

resource "aws_iam_role" "web" {
  name                 = "web"
  description          = "step ${var.step}"
  max_session_duration = 3600 * var.step
  assume_role_policy   = data.aws_iam_policy_document.trust.json
  permissions_boundary = local.first ? null : aws_iam_policy.read.arn
}

resource "aws_iam_role_policy" "web" {
  name   = "read"
  role   = aws_iam_role.web.name
  policy = data.aws_iam_policy_document.read.json
}

resource "aws_iam_role_policies_exclusive" "web" {
  role_name    = aws_iam_role.web.name
  policy_names = [aws_iam_role_policy.web.name]
}

resource "aws_iam_role_policy_attachment" "web" {
  role       = aws_iam_role.web.name
  policy_arn = data.aws_iam_policy.ssm.arn
}

resource "aws_iam_role_policy_attachments_exclusive" "web" {
  role_name   = aws_iam_role.web.name
  policy_arns = [aws_iam_role_policy_attachment.web.policy_arn]
}

resource "aws_iam_instance_profile" "web" {
  name = "web"
  role = aws_iam_role.web.name
}

resource "aws_iam_instance_profile" "next" {
  name = "next"
  role = aws_iam_role.web.name
}

resource "aws_instance" "web" {
  ami                  = local.image
  instance_type        = "t3.micro"
  iam_instance_profile = local.first ? aws_iam_instance_profile.web.name : aws_iam_instance_profile.next.name
}

resource "aws_iam_service_linked_role" "spot" {
  aws_service_name = "spot.amazonaws.com"
  description      = "step ${var.step}"
}

resource "aws_iam_openid_connect_provider" "ci" {
  url             = "https://issuer.example.com/ci"
  client_id_list  = ["client-${var.step}"]
  thumbprint_list = [sha1("step ${var.step}")]
}

resource "aws_iam_server_certificate" "web" {
  name             = "web"
  certificate_body = file("certificate.pem")
  private_key      = file("key.pem")
  lifecycle {
    ignore_changes = [private_key] # which IAM never returns
  }
}

data "aws_iam_principal_policy_simulation" "bob" {
  policy_source_arn = aws_iam_user.bob.arn
  action_names      = ["s3:GetObject"]
  resource_arns     = ["arn:aws:s3:::home/bob/notes"]
  depends_on        = [aws_iam_policy_attachment.shared]
}

output "checks" {
  value = {
    user_arn   = aws_iam_user.alice.arn == "arn:aws:iam::${data.aws_caller_identity.me.account_id}:user/team/alice"
    role_id    = startswith(aws_iam_role.web.unique_id, "AROA")
    key_id     = startswith(aws_iam_access_key.alice.id, "AKIA")
    simulation = data.aws_iam_principal_policy_simulation.bob.all_allowed
  }
}
