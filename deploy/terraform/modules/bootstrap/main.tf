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
  description = "The secret of the management token. modules/trust generates one."
  type        = string
  sensitive   = true

  validation {
    condition     = can(regex("^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$", var.token))
    error_message = "The token must be a random UUID in lowercase."
  }
}

variable "timeout_seconds" {
  description = "How long to wait for the servers, whose machines may still be booting."
  type        = number
  default     = 600
}

resource "terraform_data" "bootstrap" {
  triggers_replace = [var.api, var.other_regions, sha256(var.token)]

  provisioner "local-exec" {
    interpreter = ["sh"]
    command     = "${path.module}/bootstrap.sh"

    environment = {
      ADDRESS         = var.api.address
      CA_CERT_PEM     = var.api.ca_cert_pem
      TLS_SERVER_NAME = var.api.tls_server_name
      OTHER_REGIONS   = join(" ", var.other_regions)
      TIMEOUT_SECONDS = var.timeout_seconds
      TOKEN           = var.token
    }
  }
}

output "token" {
  description = "The secret of the management token. Whatever uses this output waits until the token works."
  value       = var.token
  sensitive   = true
  depends_on  = [terraform_data.bootstrap]
}
