output "api" {
  description = "The address, ca_cert_pem and tls_server_name of the API. modules/bootstrap takes this value."
  value       = module.region.api
  depends_on  = [module.guard]
}

output "peer" {
  description = "The name of the region and the public addresses of its servers. modules/federation takes this value."
  value       = module.region.peer
}

output "application_host" {
  description = "The host name or address at which the application ports answer."
  value       = azurerm_public_ip.balancer.ip_address
}

output "outdated_machines" {
  description = "The machines that were created with earlier settings. deploy/terraform/roll replaces them."
  value       = module.guard.outdated_machines
}
