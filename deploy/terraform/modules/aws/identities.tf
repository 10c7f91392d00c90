resource "aws_secretsmanager_secret" "role" {
  for_each = local.roles

  # AWS can mistake a hyphen and six characters at the end of a name for the suffix of an ARN.
  name = "${local.prefix}/${each.key}"
  # Terraform's state has a copy, and a deleted secret would block its name for a new region.
  recovery_window_in_days = 0
}

resource "aws_secretsmanager_secret_version" "role" {
  for_each = local.roles

  secret_id     = aws_secretsmanager_secret.role[each.key].id
  secret_string = module.region.secrets[each.key]
}

resource "aws_iam_role" "role" {
  for_each = local.roles

  name = "${local.prefix}-${each.key}"
  assume_role_policy = jsonencode({
    Version   = "2012-10-17"
    Statement = [{ Effect = "Allow", Action = "sts:AssumeRole", Principal = { Service = "ec2.amazonaws.com" } }]
  })
}

resource "aws_iam_role_policy" "role" {
  for_each = local.roles

  name = "drover"
  role = aws_iam_role.role[each.key].name
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [
      { Effect = "Allow", Action = "secretsmanager:GetSecretValue", Resource = aws_secretsmanager_secret.role[each.key].arn },
      # AWS cannot limit this action to certain instances.
      { Effect = "Allow", Action = "ec2:DescribeInstances", Resource = "*", Condition = { StringEquals = { "aws:RequestedRegion" = data.aws_region.this.region } } },
    ]
  })
}

resource "aws_iam_instance_profile" "role" {
  for_each = local.roles

  name = "${local.prefix}-${each.key}"
  role = aws_iam_role.role[each.key].name
}
