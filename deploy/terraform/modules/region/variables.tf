# Every cloud has these inputs. Its variables.tf is a link to this file.

variable "name" {
  description = "The prefix for the names of all resources. Federations that share a cloud account need different names."
  type        = string
  default     = "drover"

  validation {
    condition     = can(regex("^[a-z]([a-z0-9-]{0,8}[a-z0-9])?$", var.name))
    error_message = "The name must have 1 to 10 lowercase letters, digits or inner hyphens, and begin with a letter."
  }
}

variable "region" {
  description = "The name of the Drover region, such as eu. It need not match the cloud's name for the location."
  type        = string

  validation {
    condition     = can(regex("^[a-z]([a-z0-9-]{0,10}[a-z0-9])?$", var.region))
    error_message = "The region must have 1 to 12 lowercase letters, digits or inner hyphens, and begin with a letter."
  }
}

variable "trust" {
  description = "The certificate authority and the gossip key, from modules/trust. All regions of a federation get the same value."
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

variable "package" {
  description = "The address of Drover's .deb file, and its checksum from SHA256SUMS. The address must not contain credentials."
  type        = object({ url = string, sha256 = string })

  validation {
    condition     = can(regex("^https?://[^\\s'@]+$", var.package.url))
    error_message = "package.url must be an HTTP or HTTPS address without spaces, quotes or credentials."
  }

  validation {
    condition     = can(regex("^[0-9a-f]{64}$", var.package.sha256))
    error_message = "package.sha256 must have 64 lowercase hexadecimal digits. Copy it from SHA256SUMS."
  }
}

variable "servers" {
  description = "The number of servers, the cloud's name for their size, and further agent configuration in HCL, which must not contain secrets."
  type = object({
    count        = optional(number, 3)
    machine_type = optional(string)
    disk_gb      = optional(number, 50)
    config       = optional(string, "")
  })
  default = {}

  validation {
    condition     = contains([3, 5], var.servers.count)
    error_message = "servers.count must be 3, which survives the loss of one server, or 5, which survives the loss of two."
  }
}

variable "client_pools" {
  description = "The clients by node pool. Their settings are those of the servers, and the Debian packages that their tasks need."
  type = map(object({
    count        = number
    machine_type = optional(string)
    disk_gb      = optional(number, 100)
    config       = optional(string, "")
    packages     = optional(list(string), ["docker.io", "apparmor", "containernetworking-plugins", "iptables"])
  }))
  default = { default = { count = 2 } }

  validation {
    condition     = alltrue([for pool in keys(var.client_pools) : can(regex("^[a-z][a-z0-9-]{0,19}$", pool)) && !contains(["all", "server"], pool)])
    error_message = "The name of a pool must have 1 to 20 lowercase letters, digits or hyphens, and begin with a letter. \"all\" and \"server\" are reserved."
  }

  validation {
    condition     = alltrue([for pool in var.client_pools : contains(range(101), pool.count)])
    error_message = "The count of a pool must be a whole number from 0 to 100."
  }
}

variable "api_cidrs" {
  description = "The IPv4 ranges that may reach the API and the web UI. Include the machine that runs Terraform."
  type        = list(string)
  default     = []

  validation {
    condition     = alltrue([for cidr in var.api_cidrs : can(cidrnetmask(cidr)) && !endswith(cidr, "/0")])
    error_message = "api_cidrs must contain IPv4 ranges such as 203.0.113.7/32, but not the whole internet, because the first caller of a new region can take its management token."
  }
}

variable "api_dns_names" {
  description = "Your own DNS names for the API. The servers accept them and have them in their certificate. You create the records."
  type        = list(string)
  default     = []

  validation {
    condition     = alltrue([for name in var.api_dns_names : can(regex("^[a-z0-9][a-z0-9.-]*$", name))])
    error_message = "api_dns_names must contain lowercase names such as drover.example.com, without wildcards or ports."
  }
}

variable "application_ports" {
  description = "The TCP ports that the load balancer passes on to the same port of the clients."
  type        = set(number)
  default     = []

  validation {
    condition     = alltrue([for port in var.application_ports : port >= 1 && port <= 65535 && floor(port) == port && !contains([22, 4646, 4647, 4648], port)])
    error_message = "application_ports must be port numbers other than 22, 4646, 4647 and 4648."
  }
}

variable "application_cidrs" {
  description = "The IPv4 ranges that may reach the application ports."
  type        = list(string)
  default     = ["0.0.0.0/0"]

  validation {
    condition     = length(var.application_cidrs) > 0 && alltrue([for cidr in var.application_cidrs : can(cidrnetmask(cidr))])
    error_message = "application_cidrs must contain at least one IPv4 range, such as 203.0.113.0/24."
  }
}

variable "ssh" {
  description = "A public key for SSH, and the IPv4 ranges that may reach port 22. By default, the port is closed."
  type        = object({ public_key = optional(string), cidrs = optional(list(string), []) })
  default     = {}

  validation {
    condition     = alltrue([for cidr in var.ssh.cidrs : can(cidrnetmask(cidr)) && !endswith(cidr, "/0")])
    error_message = "ssh.cidrs must contain IPv4 ranges such as 203.0.113.7/32, but not the whole internet."
  }
}

variable "network_cidr" {
  description = "The private IPv4 range of the region's network. It cannot be changed later."
  type        = string
  default     = "10.64.0.0/16"

  validation {
    condition     = can(cidrnetmask(var.network_cidr)) && can(regex("/(1[6-9]|20)$", var.network_cidr))
    error_message = "network_cidr must be an IPv4 range with a prefix of 16 to 20 bits, such as 10.64.0.0/16."
  }
}

variable "certificate_days" {
  description = "The lifetime of the agents' certificates. An apply during the last third of it renews them."
  type        = number
  default     = 365

  validation {
    condition     = var.certificate_days >= 3 && floor(var.certificate_days) == var.certificate_days
    error_message = "certificate_days must be a whole number of at least 3."
  }
}
