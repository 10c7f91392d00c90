locals {
  agent_configs = { for name, machine in local.machines : name => templatefile("${path.module}/files/agent.hcl.tftpl", {
    name                 = name
    machine              = machine
    region               = var.region
    server_count         = var.servers.count
    authoritative_region = var.federation == null ? var.region : var.federation.authoritative_region
    dns_names            = local.dns_names[machine.role]
    public_address       = machine.role == "server" && local.uses_public_addresses ? var.server_addresses[name] : ""
    private_interface    = var.cloud.private_interface
    join                 = machine.role == "server" ? concat(local.own_join, local.foreign_join) : local.own_join
  }) }

  scripts = {
    "/usr/local/lib/drover/setup"         = file("${path.module}/files/setup.sh")
    "/usr/local/lib/drover/prepare"       = "#!/bin/bash\nset -euo pipefail\n${var.cloud.prepare}"
    "/usr/local/lib/drover/fetch-secrets" = "#!/bin/bash\nset -euo pipefail\n${var.cloud.fetch_secrets}"
  }

  client_files = {
    "/usr/local/lib/drover/metadata.nft"                        = file("${path.module}/files/metadata.nft")
    "/etc/systemd/system/drover-client.service.d/metadata.conf" = "[Service]\nExecStartPre=/usr/sbin/nft -f /usr/local/lib/drover/metadata.nft\n"
  }

  files = { for name, machine in local.machines : name => merge(
    {
      "/etc/drover/agent.hcl"                    = local.agent_configs[name]
      "/etc/systemd/system/drover-setup.service" = file("${path.module}/files/drover-setup.service")
      "/etc/systemd/system/drover-setup.timer"   = file("${path.module}/files/drover-setup.timer")
      "/etc/default/drover-setup"                = <<-EOT
        ROLE='${machine.role}'
        PACKAGE_URL='${var.package.url}'
        PACKAGE_SHA256='${var.package.sha256}'
        DEBIAN_PACKAGES='${join(" ", concat(var.cloud.packages, machine.packages))}'
      EOT
    },
    # Files are read in alphabetical order, so this one overrides agent.hcl.
    machine.config == "" ? {} : { "/etc/drover/custom.hcl" = machine.config },
    machine.role == "client" ? local.client_files : {},
  ) }

  user_data = { for name, files in local.files : name => join("\n", ["#cloud-config", yamlencode(merge(
    {
      write_files = concat(
        [for path, content in files : { path = path, content = content, permissions = "0644" }],
        [for path, content in local.scripts : { path = path, content = content, permissions = "0755" }],
      )
      runcmd = ["systemctl daemon-reload", "systemctl enable --now drover-setup.timer"]
    },
    var.ssh.public_key == null ? {} : { ssh_authorized_keys = [var.ssh.public_key] },
  ))]) }
}
