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

  server_addresses = { for name, address in google_compute_address.server : name => address.address }
  client_addresses = [google_compute_address.nat.address]
  balancer         = { address = google_compute_address.balancer.address }

  cloud = {
    join                = ["provider=gce project_name=${var.project} tag_value=${local.prefix}-server"]
    fetch_secrets       = templatefile("${path.module}/fetch-secrets.sh.tftpl", { project = var.project, prefix = local.prefix })
    image               = var.image
    server_machine_type = "n2-standard-2"
    client_machine_type = "n2-standard-4"
  }
}

locals {
  prefix   = module.region.prefix
  roles    = module.region.roles
  machines = module.region.machines
  location = replace(var.zones[0], "/-[a-z]$/", "")
}

resource "google_compute_instance" "machine" {
  for_each = local.machines

  project      = var.project
  name         = "${var.name}-${each.key}"
  zone         = var.zones[each.value.zone]
  machine_type = each.value.machine_type
  tags         = ["${local.prefix}-${each.value.role}"]

  metadata = {
    user-data              = module.region.user_data[each.key]
    block-project-ssh-keys = "true"
    # Google's Debian images come without cloud-init, which does its work during a boot.
    startup-script = <<-EOT
      #!/bin/bash
      if command -v cloud-init; then exit; fi
      for attempt in {1..30}; do
        apt-get update && DEBIAN_FRONTEND=noninteractive apt-get install -y cloud-init && exec systemctl reboot
        sleep 10
      done
    EOT
  }

  # Google Cloud encrypts every disk.
  boot_disk {
    initialize_params {
      image = var.image
      size  = each.value.disk_gb
      type  = "pd-ssd"
    }
  }

  network_interface {
    subnetwork = google_compute_subnetwork.this.id

    dynamic "access_config" {
      for_each = each.value.role == "server" ? [each.key] : []

      content {
        nat_ip = google_compute_address.server[access_config.value].address
      }
    }
  }

  service_account {
    email  = google_service_account.role[each.value.role].email
    scopes = ["cloud-platform"]
  }

  shielded_instance_config {
    enable_secure_boot = true
  }

  # Terraform would apply these changes to all machines at once. deploy/terraform/roll applies them to one at a time.
  lifecycle {
    ignore_changes = [machine_type, metadata, boot_disk]
  }

  depends_on = [google_compute_firewall.roles, google_compute_firewall.ranges, google_compute_router_nat.this, google_project_iam_member.auto_join, google_secret_manager_secret_iam_member.role, google_secret_manager_secret_version.role]
}

module "guard" {
  source = "../guard"

  api = module.region.api
  machines = { for name, machine in local.machines :
    name => { role = machine.role, id = google_compute_instance.machine[name].instance_id, revision = module.region.revisions[name] }
  }

  # A guard needs the API, and a failed guard must leave the region working.
  depends_on = [google_compute_forwarding_rule.this, google_compute_instance_group_membership.machine]
}
