output "prefix" {
  description = "The beginning of the names of the region's resources."
  value       = "${var.name}-${var.region}"
}

output "roles" {
  description = "The roles of machines. Each needs its own identity, secret and firewall."
  value       = local.roles
}

output "server_names" {
  description = "The names of the servers. Each needs a static public address."
  value       = toset(local.server_names)
}

output "machines" {
  description = "The role, the number of the zone from 0, the machine_type and the disk_gb of each machine."
  value       = local.machines
}

output "user_data" {
  description = "The cloud-init configuration of each machine. It contains no secrets."
  value       = local.user_data
}

output "revisions" {
  description = "A hash of the settings of each machine that take effect only when it is replaced."
  value = { for name, machine in local.machines :
    name => sha256(jsonencode([local.user_data[name], machine.machine_type, machine.disk_gb, var.cloud.image]))
  }
}

output "secrets" {
  description = "A JSON document for each role, which only the machines of that role may read."
  value       = local.secrets
  sensitive   = true
}

output "firewall_rules" {
  description = "All incoming traffic to allow: role, protocol, port, last_port, and the sources in `from` and `cidrs`."
  value       = local.firewall_rules
}

output "listeners" {
  description = "The firewall rules whose ports the load balancer passes on."
  value       = local.listeners
}

output "api" {
  description = "How to reach the API."
  value = {
    address         = "https://${coalesce(var.balancer.dns_name, var.balancer.address)}:${local.ports.http}"
    ca_cert_pem     = local.ca_cert_pem
    tls_server_name = "server.${var.region}.drover"
  }
}

# This output must not depend on var.federation or on machines, because both depend on it.
output "peer" {
  description = "How other regions reach the servers."
  value = {
    region  = var.region
    servers = { for name in local.server_names : name => { address = var.server_addresses[name], gossip_port = local.ports.gossip } }
  }
}
