# One region on Azure, with three servers and two clients. Set ARM_SUBSCRIPTION_ID.
# docs/terraform.md explains how to use it. The tests do not apply it to a real cloud.

terraform {
  required_version = ">= 1.9"

  required_providers {
    azurerm = { source = "hashicorp/azurerm", version = "~> 4.42" }
  }
}

provider "azurerm" {
  features {}
}

variable "package" {
  description = "The address of Drover's .deb file for amd64, and its checksum from SHA256SUMS."
  type        = object({ url = string, sha256 = string })
}

variable "admin_cidr" {
  description = "The public address of this machine, such as 203.0.113.7/32. The API admits nobody else."
  type        = string
}

module "trust" {
  source = "../../modules/trust"
}

module "eu" {
  source = "../../modules/azure"

  location = "westeurope"

  region            = "eu"
  trust             = module.trust.trust
  package           = var.package
  servers           = { count = 3 }
  client_pools      = { default = { count = 2 } }
  api_cidrs         = [var.admin_cidr]
  application_ports = [80]
}

module "bootstrap" {
  source = "../../modules/bootstrap"

  api   = module.eu.api
  token = module.trust.token
}

output "address" {
  description = "The value for DROVER_ADDR."
  value       = module.eu.api.address
}

output "ca_cert_pem" {
  description = "The content of the file that DROVER_CACERT names."
  value       = module.eu.api.ca_cert_pem
}

output "token" {
  description = "The value for DROVER_TOKEN."
  value       = module.bootstrap.token
  sensitive   = true
}

output "application_host" {
  description = "Where port 80 of the clients answers."
  value       = module.eu.application_host
}

output "outdated_machines" {
  description = "The machines that ../../roll would replace."
  value       = module.eu.outdated_machines
}
