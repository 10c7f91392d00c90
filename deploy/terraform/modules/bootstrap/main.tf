# Creates the first management token of a region, or of a whole federation. It needs sh and curl.

terraform {
  required_version = ">= 1.9"
}

variable "api" {
  description = "The output `api` of the region. In a federation, use the authoritative region."
  type        = object({ address = string, ca_cert_pem = string, tls_server_name = string })
}

variable "other_regions" {
  description = "The names of the other regions of the federation. The module waits until the token works in each of them."
  type        = set(string)
  default     = []
}

variable "token" {
  description = "The secret of the management token. By default, the module generates one and keeps it in the state."
  type        = string
  default     = null
  sensitive   = true

  validation {
    condition     = var.token == null || can(regex("^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$", var.token))
    error_message = "The token must be a random UUID in lowercase."
  }
}

variable "timeout_seconds" {
  description = "How long to wait for the servers, whose machines may still be booting."
  type        = number
  default     = 600
}

# The secret has its own resource, so that it survives a bootstrap whose answer is lost. It is not the `input`, because
# Terraform would copy that to `output` and show it in plans.
resource "terraform_data" "secret" {
  triggers_replace = sensitive(uuid())

  lifecycle {
    ignore_changes = [triggers_replace]
  }
}

locals {
  token = sensitive(coalesce(var.token, terraform_data.secret.triggers_replace))
}

resource "terraform_data" "bootstrap" {
  triggers_replace = [var.api, var.other_regions, sha256(local.token)]

  provisioner "local-exec" {
    interpreter = ["sh"]
    command     = "${path.module}/bootstrap.sh"

    environment = {
      ADDRESS         = var.api.address
      CA_CERT_PEM     = var.api.ca_cert_pem
      TLS_SERVER_NAME = var.api.tls_server_name
      OTHER_REGIONS   = join(" ", var.other_regions)
      TIMEOUT_SECONDS = var.timeout_seconds
      TOKEN           = local.token
    }
  }
}

output "token" {
  description = "The secret of the management token. Whatever uses this output waits until the token works."
  value       = local.token
  sensitive   = true
  depends_on  = [terraform_data.bootstrap]
}
