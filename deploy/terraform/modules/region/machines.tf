# This module describes a region without naming a cloud. The module of each cloud creates what the outputs describe.

locals {
  roles        = toset(["server", "client"])
  server_names = [for index in range(var.servers.count) : "${var.region}-server-${index + 1}"]

  servers = { for index, name in local.server_names : name => {
    role         = "server"
    pool         = null
    zone         = index % var.cloud.zone_count
    machine_type = coalesce(var.servers.machine_type, var.cloud.server_machine_type)
    disk_gb      = var.servers.disk_gb
    config       = var.servers.config
    packages     = []
  } }

  clients = merge([for pool, settings in var.client_pools : {
    for index in range(settings.count) : "${var.region}-${pool}-${index + 1}" => {
      role         = "client"
      pool         = pool
      zone         = index % var.cloud.zone_count
      machine_type = coalesce(settings.machine_type, var.cloud.client_machine_type)
      disk_gb      = settings.disk_gb
      config       = settings.config
      packages     = concat(["nftables"], settings.packages)
    }
  }]...)

  machines = merge(local.servers, local.clients)

  foreign_servers = var.federation == null ? {} : {
    for name, server in var.federation.servers : name => server if !contains(local.server_names, name)
  }

  # A server advertises only one address. If other regions must reach it, its own region uses the public address too.
  has_auto_join         = length(var.cloud.join) > 0
  uses_public_addresses = var.federation != null || !local.has_auto_join
  own_join              = local.has_auto_join ? var.cloud.join : values(var.server_addresses)
  foreign_join          = [for server in local.foreign_servers : "${server.address}:${server.gossip_port}"]
}
