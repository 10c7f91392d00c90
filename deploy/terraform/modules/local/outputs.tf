output "api" {
  description = "The address, ca_cert_pem and tls_server_name of the API. modules/bootstrap takes this value."
  depends_on  = [terraform_data.agents]
  value = {
    address         = terraform_data.region.output.address
    ca_cert_pem     = nonsensitive(var.trust.ca_cert_pem)
    tls_server_name = "server.${var.region}.drover"
  }
}

output "peer" {
  description = "The name of the region and the addresses of its servers. modules/federation takes this value."
  value       = { region = var.region, servers = local.own_servers }
}

output "application_host" {
  description = "The address at which the ports of tasks answer."
  value       = local.host
}

output "outdated_machines" {
  description = "Always empty, because an apply restarts the agents whose settings have changed."
  value       = []
}
