# Terraform destroys a guard before its machine, and keeps the machine if the guard fails.

variable "machines" {
  description = "The role, the cloud's id and the wanted revision of each machine."
  type        = map(object({ role = string, id = string, revision = string }))
}

variable "api" {
  description = "How to reach the API of the region."
  type        = object({ address = string, ca_cert_pem = string })
}

resource "terraform_data" "created_revision" {
  for_each = var.machines

  triggers_replace = each.value.id
  input            = each.value.revision

  lifecycle {
    ignore_changes = [input]
  }
}

locals {
  outdated = { for name, machine in var.machines : name => terraform_data.created_revision[name].output != machine.revision }
}

# deploy/terraform/roll reads these inputs from the state.
resource "terraform_data" "drover_guard" {
  for_each = var.machines

  triggers_replace = each.value.id
  input = {
    role        = each.value.role
    is_outdated = local.outdated[each.key]
    address     = var.api.address
    ca_cert_pem = var.api.ca_cert_pem
  }

  provisioner "local-exec" {
    when        = destroy
    interpreter = ["bash"]
    command     = "${path.module}/release.sh"
    environment = {
      MACHINE     = each.key
      ROLE        = self.input.role
      API_ADDRESS = self.input.address
      API_CA_PEM  = self.input.ca_cert_pem
    }
  }
}

output "outdated_machines" {
  description = "The machines whose revision has changed since they were created."
  value       = [for name, is_outdated in local.outdated : name if is_outdated]
}
