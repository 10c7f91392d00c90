# Creates what modules/trust creates, but without the providers tls and random. The secrets are files,
# because the built-in provider cannot store the output of a command.

terraform {
  required_version = ">= 1.9"
}

variable "name" {
  description = "The name of the federation."
  type        = string
  default     = "drover"
}

variable "folder" {
  description = "The folder in which the module creates NAME.trust."
  type        = string
  default     = ".drover"
}

variable "program" {
  description = "The command drover, as a name in PATH or an absolute path."
  type        = string
  default     = "drover"
}

resource "terraform_data" "files" {
  triggers_replace = abspath("${var.folder}/${var.name}.trust")
  input            = abspath("${var.folder}/${var.name}.trust")

  provisioner "local-exec" {
    environment = { FOLDER = self.output, DROVER = var.program }
    quiet       = true
    command     = <<-SCRIPT
      set -e
      mkdir -p "$FOLDER"
      chmod 700 "$FOLDER"
      cd "$FOLDER"
      [ -s drover-agent-ca.pem ] || "$DROVER" tls ca create
      [ -s gossip-key ] || node -p 'crypto.randomBytes(32).toString("base64")' >gossip-key
      [ -s token ] || node -p 'crypto.randomUUID()' >token
    SCRIPT
  }

  provisioner "local-exec" {
    when        = destroy
    environment = { FOLDER = self.output }
    quiet       = true
    command     = "rm -rf \"$FOLDER\" && { rmdir \"$(dirname \"$FOLDER\")\" 2>/dev/null || true; }"
  }
}

locals {
  # The output of the resource is unknown until the files exist, which makes Terraform read them late enough. `try` lets
  # a destroy succeed after somebody has deleted them.
  files = {
    for name in ["drover-agent-ca.pem", "drover-agent-ca-key.pem", "gossip-key", "token"] :
    name => try(file("${terraform_data.files.output}/${name}"), null)
  }
}

output "trust" {
  description = "The value for the input `trust` of every region."
  sensitive   = true
  value = {
    ca_cert_pem = local.files["drover-agent-ca.pem"]
    ca_key_pem  = local.files["drover-agent-ca-key.pem"]
    gossip_key  = try(trimspace(local.files["gossip-key"]), null)
  }
}

output "token" {
  description = "A secret for the input `token` of the regions and of modules/bootstrap."
  sensitive   = true
  value       = try(trimspace(local.files["token"]), null)
}

output "folder" {
  description = "The folder that contains drover-agent-ca.pem and token."
  value       = terraform_data.files.output
}
