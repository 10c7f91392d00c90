locals {
  ranges = {
    server = cidrsubnet(var.network_cidr, 2, 0)
    client = cidrsubnet(var.network_cidr, 2, 1)
    # https://learn.microsoft.com/azure/virtual-network/what-is-ip-address-168-63-129-16
    balancer = "168.63.129.16/32"
  }

  # A NAT gateway works in one zone, so the clients of each zone have their own subnet and gateway.
  subnets = merge(
    { server = { role = "server", cidr = local.ranges.server } },
    { for zone in range(3) : "client-${zone}" => { role = "client", cidr = cidrsubnet(local.ranges.client, 2, zone) } },
  )
}

resource "azurerm_virtual_network" "this" {
  name                = local.prefix
  resource_group_name = local.group
  location            = var.location
  address_space       = [var.network_cidr]
}

resource "azurerm_subnet" "this" {
  for_each = local.subnets

  name                            = each.key
  resource_group_name             = local.group
  virtual_network_name            = azurerm_virtual_network.this.name
  address_prefixes                = [each.value.cidr]
  default_outbound_access_enabled = false
}

resource "azurerm_public_ip" "nat" {
  count = 3

  name                = "${local.prefix}-nat-${count.index}"
  resource_group_name = local.group
  location            = var.location
  zones               = [local.zones[count.index]]
  sku                 = "Standard"
  allocation_method   = "Static"
}

resource "azurerm_nat_gateway" "this" {
  count = 3

  name                = "${local.prefix}-${count.index}"
  resource_group_name = local.group
  location            = var.location
  zones               = [local.zones[count.index]]
}

resource "azurerm_nat_gateway_public_ip_association" "this" {
  count = 3

  nat_gateway_id       = azurerm_nat_gateway.this[count.index].id
  public_ip_address_id = azurerm_public_ip.nat[count.index].id
}

resource "azurerm_subnet_nat_gateway_association" "this" {
  count = 3

  nat_gateway_id = azurerm_nat_gateway.this[count.index].id
  subnet_id      = azurerm_subnet.this["client-${count.index}"].id
}

resource "azurerm_network_security_group" "role" {
  for_each = local.roles

  name                = "${local.prefix}-${each.key}"
  resource_group_name = local.group
  location            = var.location

  dynamic "security_rule" {
    for_each = [for name, rule in module.region.firewall_rules : merge(rule, { name = name }) if rule.role == each.key]

    content {
      name                       = security_rule.value.name
      priority                   = 100 + security_rule.key
      direction                  = "Inbound"
      access                     = "Allow"
      protocol                   = title(security_rule.value.protocol)
      source_port_range          = "*"
      destination_address_prefix = "*"
      destination_port_range     = join("-", distinct([security_rule.value.port, security_rule.value.last_port]))
      # Azure refuses a list whose ranges overlap.
      source_address_prefixes = contains(security_rule.value.cidrs, "0.0.0.0/0") ? ["0.0.0.0/0"] : concat(
        [for role in security_rule.value.from : local.ranges[role]], security_rule.value.cidrs
      )
    }
  }

  # Azure's default rules admit everything from the same network.
  security_rule {
    name                       = "deny-the-rest"
    priority                   = 4096
    direction                  = "Inbound"
    access                     = "Deny"
    protocol                   = "*"
    source_address_prefix      = "VirtualNetwork"
    source_port_range          = "*"
    destination_address_prefix = "*"
    destination_port_range     = "*"
  }
}

resource "azurerm_subnet_network_security_group_association" "this" {
  for_each = local.subnets

  subnet_id                 = azurerm_subnet.this[each.key].id
  network_security_group_id = azurerm_network_security_group.role[each.value.role].id
}

resource "azurerm_public_ip" "server" {
  for_each = module.region.server_names

  name                = "${var.name}-${each.key}"
  resource_group_name = local.group
  location            = var.location
  zones               = local.zones
  sku                 = "Standard"
  allocation_method   = "Static"
}

resource "azurerm_network_interface" "machine" {
  for_each = local.machines

  name                = "${var.name}-${each.key}"
  resource_group_name = local.group
  location            = var.location
  tags                = { drover = "${local.prefix}-${each.value.role}" }

  ip_configuration {
    name                          = "primary"
    subnet_id                     = azurerm_subnet.this[each.value.role == "server" ? "server" : "client-${each.value.zone}"].id
    private_ip_address_allocation = "Dynamic"
    public_ip_address_id          = each.value.role == "server" ? azurerm_public_ip.server[each.key].id : null
  }
}
