# The inputs of the clouds, which modules/region/variables.tf describes. A region may have a single server here.

variable "name" {
  description = "The prefix for the name of the region's folder."
  type        = string
  default     = "drover"

  validation {
    condition     = can(regex("^[a-z]([a-z0-9-]{0,8}[a-z0-9])?$", var.name))
    error_message = "The name must have 1 to 10 lowercase letters, digits or inner hyphens, and begin with a letter."
  }
}

variable "region" {
  description = "The name of the Drover region, such as eu."
  type        = string

  validation {
    condition     = can(regex("^[a-z]([a-z0-9-]{0,10}[a-z0-9])?$", var.region))
    error_message = "The region must have 1 to 12 lowercase letters, digits or inner hyphens, and begin with a letter."
  }
}

variable "trust" {
  description = "The certificate authority and the gossip key, from modules/local/trust or modules/trust."
  type        = object({ ca_cert_pem = string, ca_key_pem = string, gossip_key = string })
  sensitive   = true
}

variable "federation" {
  description = "The authoritative region and the servers of all regions by name, from modules/federation. Without it, the region stands alone."
  type = object({
    authoritative_region = string
    servers              = map(object({ address = string, gossip_port = number }))
  })
  default = null
}

variable "servers" {
  description = "The number of servers, and further agent configuration in HCL."
  type        = object({ count = optional(number, 3), config = optional(string, "") })
  default     = {}

  validation {
    condition     = contains([1, 3, 5], var.servers.count)
    error_message = "servers.count must be 1, 3 or 5."
  }
}

variable "client_pools" {
  description = "The number of clients in each node pool, and further agent configuration in HCL."
  type        = map(object({ count = number, config = optional(string, "") }))
  default     = { default = { count = 2 } }

  validation {
    condition     = alltrue([for pool in keys(var.client_pools) : can(regex("^[a-z][a-z0-9-]{0,19}$", pool)) && !contains(["all", "server"], pool)])
    error_message = "The name of a pool must have 1 to 20 lowercase letters, digits or hyphens, and begin with a letter. \"all\" and \"server\" are reserved."
  }

  validation {
    condition     = alltrue([for pool in var.client_pools : contains(range(9), pool.count)]) && sum(concat([0], values(var.client_pools)[*].count)) <= 8
    error_message = "The counts must be whole numbers that add up to at most 8, because the region has no ports for more clients."
  }
}

variable "certificate_days" {
  description = "The lifetime of the agents' certificates. An agent gets a new one whenever the module starts it."
  type        = number
  default     = 365
}

# These inputs exist only on this machine.

variable "first_port" {
  description = "The first of the region's 200 ports on 127.0.0.1, at which the API answers. A change creates the region anew."
  type        = number
  default     = 7200

  validation {
    condition     = var.first_port >= 1024 && var.first_port <= 65336 && floor(var.first_port) == var.first_port
    error_message = "first_port must be a whole number from 1024 to 65336."
  }
}

variable "folder" {
  description = "The folder in which the module creates NAME-REGION for the configuration, data and logs of the agents."
  type        = string
  default     = ".drover"
}

variable "program" {
  description = "The command drover, as a name in PATH or an absolute path."
  type        = string
  default     = "drover"
}

variable "token" {
  description = "A management token, with which a change checks the health of servers and drains clients. The default is $DROVER_TOKEN."
  type        = string
  default     = null
  sensitive   = true
}

# These inputs describe machines and their networks. They have no effect here, and exist so that a module block for a
# cloud needs few changes to run locally.

variable "package" {
  description = "Has no effect."
  type        = any
  default     = null
}

variable "api_dns_names" {
  description = "Has no effect."
  type        = any
  default     = null
}

variable "api_cidrs" {
  description = "Has no effect."
  type        = any
  default     = null
}

variable "application_ports" {
  description = "Has no effect."
  type        = any
  default     = null
}

variable "application_cidrs" {
  description = "Has no effect."
  type        = any
  default     = null
}

variable "ssh" {
  description = "Has no effect."
  type        = any
  default     = null
}

variable "image" {
  description = "Has no effect."
  type        = any
  default     = null
}

variable "network_cidr" {
  description = "Has no effect."
  type        = any
  default     = null
}
