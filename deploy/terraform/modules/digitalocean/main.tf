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

  server_addresses = { for name, address in digitalocean_reserved_ip.server : name => address.ip_address }
  client_addresses = [for name, machine in local.machines : digitalocean_droplet.machine[name].ipv4_address if machine.role == "client"]
  balancer         = { address = digitalocean_loadbalancer.role["server"].ip }

  cloud = {
    # Auto-join would need a token for the account on every machine.
    join                = []
    prepare             = file("${path.module}/prepare.sh")
    fetch_secrets       = "cat /etc/drover/secrets\n"
    private_interface   = "eth1"
    zone_count          = 1
    image               = jsonencode([var.image, var.ssh_key_fingerprints])
    server_machine_type = "g-2vcpu-8gb"
    client_machine_type = "g-4vcpu-16gb"
  }
}

locals {
  prefix   = module.region.prefix
  roles    = module.region.roles
  machines = module.region.machines
}

# DigitalOcean promises encryption for volumes, so prepare.sh puts the data and the secrets here.
resource "digitalocean_volume" "encrypted" {
  for_each = local.machines

  name   = "${var.name}-${each.key}"
  region = var.location
  size   = each.value.disk_gb
}

resource "digitalocean_droplet" "machine" {
  for_each = local.machines

  name          = "${var.name}-${each.key}"
  region        = var.location
  size          = each.value.machine_type
  image         = var.image
  vpc_uuid      = digitalocean_vpc.this.id
  volume_ids    = [digitalocean_volume.encrypted[each.key].id]
  ssh_keys      = var.ssh_key_fingerprints
  tags          = [digitalocean_tag.role[each.value.role].name]
  user_data     = module.region.user_data[each.key]
  droplet_agent = false

  # Terraform would apply these changes to all machines at once. deploy/terraform/roll applies them to one at a time.
  lifecycle {
    ignore_changes = [size, image, ssh_keys, user_data]
  }
}

# An agent starts only when it has its secrets, and therefore never before its firewall exists.
resource "terraform_data" "secrets" {
  for_each = local.machines

  triggers_replace = [digitalocean_droplet.machine[each.key].id, sha256(module.region.secrets[each.value.role])]

  provisioner "local-exec" {
    interpreter = ["bash"]
    command     = "${path.module}/deliver-secrets.sh"
    environment = {
      DROPLET_ID = digitalocean_droplet.machine[each.key].id
      ADDRESS    = each.value.role == "server" ? digitalocean_reserved_ip_assignment.server[each.key].ip_address : digitalocean_droplet.machine[each.key].ipv4_address
      # Terraform never prints the environment, but would hide the script's errors if a value were marked as sensitive.
      SECRETS = nonsensitive(module.region.secrets[each.value.role])
    }
  }

  depends_on = [digitalocean_firewall.role]
}

module "guard" {
  source = "../guard"

  api = module.region.api
  machines = { for name, machine in local.machines :
    name => { role = machine.role, id = digitalocean_droplet.machine[name].id, revision = module.region.revisions[name] }
  }

  # A guard needs the API, and a failed guard must leave the region working.
  depends_on = [digitalocean_loadbalancer.role, terraform_data.secrets]
}
