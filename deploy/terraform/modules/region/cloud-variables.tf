# These inputs come from the module of a cloud.

variable "cloud" {
  description = "What differs between clouds. Both scripts run as root at every boot and once an hour, with `server` or `client` as $1."
  type = object({
    # Auto-join strings. Without any, agents use the public addresses of the servers.
    join = list(string)
    # A shell script that prints the role's value of the output `secrets`.
    fetch_secrets = string
    # A shell script that runs before anything is installed.
    prepare = optional(string, "")
    # The Debian packages that fetch_secrets needs.
    packages = optional(list(string), [])
    # The interface for the ports of tasks, if the default route does not use the private network.
    private_interface   = optional(string)
    zone_count          = optional(number, 3)
    image               = string
    server_machine_type = string
    client_machine_type = string
  })
}

variable "server_addresses" {
  description = "The static public address of each name in the output `server_names`."
  type        = map(string)
}

variable "client_addresses" {
  description = "The public addresses from which clients connect."
  type        = list(string)
  default     = []
}

variable "balancer" {
  description = "The address or the DNS name of the load balancer in front of the API."
  type        = object({ address = optional(string), dns_name = optional(string) })
  default     = { address = "127.0.0.1" }
}
