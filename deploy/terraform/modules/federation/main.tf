# Connects regions, in one cloud or in several. Each region gets the output `federation`, from which it learns the
# servers to join and to admit through its firewall.
#
# The regions and this module refer to each other. That is no cycle, because the addresses of servers exist before their
# machines. It would become one if any of these module blocks had depends_on, count or for_each.

terraform {
  required_version = ">= 1.9"
}

variable "regions" {
  description = "The output `peer` of each region."
  type = list(object({
    region  = string
    servers = map(object({ address = string, gossip_port = number }))
  }))

  validation {
    condition     = length(distinct(var.regions[*].region)) == length(var.regions)
    error_message = "Two regions have the same name. Give each module its own `region`."
  }
}

variable "authoritative_region" {
  description = "The region that keeps the policies, tokens and namespaces that all regions share."
  type        = string

  validation {
    condition     = contains(var.regions[*].region, var.authoritative_region)
    error_message = "authoritative_region must be one of these regions: ${join(", ", var.regions[*].region)}."
  }
}

output "federation" {
  description = "The value for the input `federation` of every region."
  value = {
    authoritative_region = var.authoritative_region
    servers              = merge(var.regions[*].servers...)
  }
}
