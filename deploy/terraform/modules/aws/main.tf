module "region" {
  source = "../region"

  name              = var.name
  region            = var.region
  trust             = var.trust
  federation        = var.federation
  package           = var.package
  servers           = var.servers
  client_pools      = var.client_pools
  api_cidrs         = var.api_cidrs
  api_dns_names     = var.api_dns_names
  application_ports = var.application_ports
  application_cidrs = var.application_cidrs
  ssh               = var.ssh
  network_cidr      = var.network_cidr
  certificate_days  = var.certificate_days

  server_addresses = { for name, address in aws_eip.server : name => address.public_ip }
  client_addresses = aws_eip.nat[*].public_ip
  balancer         = { dns_name = aws_lb.this.dns_name }

  cloud = {
    join                = ["provider=aws region=${data.aws_region.this.region} tag_key=drover tag_value=${local.prefix}-server"]
    fetch_secrets       = "aws secretsmanager get-secret-value --region ${data.aws_region.this.region} --secret-id \"${local.prefix}/$1\" --query SecretString --output text\n"
    packages            = ["awscli"]
    image               = var.image
    server_machine_type = "m6i.large"
    client_machine_type = "m6i.xlarge"
  }
}

locals {
  prefix   = module.region.prefix
  roles    = module.region.roles
  machines = module.region.machines
}

data "aws_region" "this" {}

data "aws_ami" "debian" {
  owners      = ["136693071363"] # https://wiki.debian.org/Cloud/AmazonEC2Image
  most_recent = true

  filter {
    name   = "name"
    values = ["debian-12-amd64-*"]
  }
}

resource "aws_instance" "machine" {
  for_each = local.machines

  ami                  = coalesce(var.image, data.aws_ami.debian.id)
  instance_type        = each.value.machine_type
  iam_instance_profile = aws_iam_instance_profile.role[each.value.role].name
  user_data            = module.region.user_data[each.key]
  tags                 = { Name = "${var.name}-${each.key}", drover = "${local.prefix}-${each.value.role}" }

  primary_network_interface {
    network_interface_id = aws_network_interface.machine[each.key].id
  }

  root_block_device {
    volume_type = "gp3"
    volume_size = each.value.disk_gb
    encrypted   = true
  }

  # With one hop, the answers do not reach containers behind a bridge.
  metadata_options {
    http_endpoint               = "enabled"
    http_tokens                 = "required"
    http_put_response_hop_limit = 1
  }

  # Terraform would apply these changes to all machines at once. deploy/terraform/roll applies them to one at a time.
  lifecycle {
    ignore_changes = [ami, instance_type, user_data, root_block_device]
  }

  depends_on = [aws_eip_association.server, aws_route_table_association.public, aws_route_table_association.client, aws_iam_role_policy.role, aws_secretsmanager_secret_version.role]
}

module "guard" {
  source = "../guard"

  api = module.region.api
  machines = { for name, machine in local.machines :
    name => { role = machine.role, id = aws_instance.machine[name].id, revision = module.region.revisions[name] }
  }

  # A guard needs the API, and a failed guard must leave the region working.
  depends_on = [aws_lb_listener.this, aws_lb_target_group_attachment.machine]
}
