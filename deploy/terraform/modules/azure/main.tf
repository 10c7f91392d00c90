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

  server_addresses = { for name, address in azurerm_public_ip.server : name => address.ip_address }
  client_addresses = azurerm_public_ip.nat[*].ip_address
  balancer         = { address = azurerm_public_ip.balancer.ip_address }

  cloud = {
    join                = ["provider=azure tag_name=drover tag_value=${local.prefix}-server"]
    fetch_secrets       = templatefile("${path.module}/fetch-secrets.sh.tftpl", { vault_prefix = local.vault_prefix })
    image               = var.image
    server_machine_type = "Standard_D2s_v5"
    client_machine_type = "Standard_D4s_v5"
  }
}

locals {
  prefix   = module.region.prefix
  roles    = module.region.roles
  machines = module.region.machines
  group    = azurerm_resource_group.this.name
  zones    = ["1", "2", "3"]
}

resource "azurerm_resource_group" "this" {
  name     = local.prefix
  location = var.location
}

# Azure demands a key or a password even if nobody is meant to log in.
resource "tls_private_key" "unused" {
  algorithm = "ED25519"
}

resource "azurerm_linux_virtual_machine" "machine" {
  for_each = local.machines

  name                  = "${var.name}-${each.key}"
  resource_group_name   = local.group
  location              = var.location
  zone                  = local.zones[each.value.zone]
  size                  = each.value.machine_type
  network_interface_ids = [azurerm_network_interface.machine[each.key].id]
  custom_data           = base64encode(module.region.user_data[each.key])
  source_image_id       = var.image
  admin_username        = "debian"

  admin_ssh_key {
    username   = "debian"
    public_key = coalesce(var.ssh.public_key, tls_private_key.unused.public_key_openssh)
  }

  dynamic "source_image_reference" {
    for_each = var.image == null ? ["12-gen2"] : []

    content {
      publisher = "Debian"
      offer     = "debian-12"
      sku       = source_image_reference.value
      version   = "latest"
    }
  }

  # Azure encrypts every managed disk.
  os_disk {
    storage_account_type = "Premium_LRS"
    caching              = "None"
    disk_size_gb         = each.value.disk_gb
  }

  identity {
    type         = "UserAssigned"
    identity_ids = [azurerm_user_assigned_identity.role[each.value.role].id]
  }

  # Terraform would apply these changes to all machines at once. deploy/terraform/roll applies them to one at a time.
  lifecycle {
    ignore_changes = [size, custom_data, source_image_id, source_image_reference, admin_ssh_key, os_disk]
  }

  depends_on = [
    azurerm_subnet_network_security_group_association.this,
    azurerm_subnet_nat_gateway_association.this,
    azurerm_nat_gateway_public_ip_association.this,
    azurerm_role_assignment.auto_join,
    azurerm_key_vault_secret.role,
    # Azure refuses to change an interface while its machine is being deleted.
    azurerm_network_interface_backend_address_pool_association.machine,
  ]
}

module "guard" {
  source = "../guard"

  api = module.region.api
  machines = { for name, machine in local.machines :
    name => { role = machine.role, id = azurerm_linux_virtual_machine.machine[name].virtual_machine_id, revision = module.region.revisions[name] }
  }

  # A guard needs the API, and a failed guard must leave the region working.
  depends_on = [azurerm_lb_rule.this]
}
