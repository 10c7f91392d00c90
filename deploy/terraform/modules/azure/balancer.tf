resource "azurerm_public_ip" "balancer" {
  name                = "${local.prefix}-balancer"
  resource_group_name = local.group
  location            = var.location
  zones               = local.zones
  sku                 = "Standard"
  allocation_method   = "Static"
}

# This balancer keeps the caller's address, so the security groups of the machines decide who may connect.
resource "azurerm_lb" "this" {
  name                = local.prefix
  resource_group_name = local.group
  location            = var.location
  sku                 = "Standard"

  frontend_ip_configuration {
    name                 = "public"
    public_ip_address_id = azurerm_public_ip.balancer.id
  }
}

resource "azurerm_lb_backend_address_pool" "role" {
  for_each = local.roles

  name            = each.key
  loadbalancer_id = azurerm_lb.this.id
}

resource "azurerm_network_interface_backend_address_pool_association" "machine" {
  for_each = local.machines

  network_interface_id    = azurerm_network_interface.machine[each.key].id
  ip_configuration_name   = "primary"
  backend_address_pool_id = azurerm_lb_backend_address_pool.role[each.value.role].id
}

resource "azurerm_lb_probe" "this" {
  for_each = module.region.listeners

  name                = each.key
  loadbalancer_id     = azurerm_lb.this.id
  protocol            = "Tcp"
  port                = each.value.port
  interval_in_seconds = 5
}

resource "azurerm_lb_rule" "this" {
  for_each = module.region.listeners

  name                           = each.key
  loadbalancer_id                = azurerm_lb.this.id
  frontend_ip_configuration_name = "public"
  protocol                       = "Tcp"
  frontend_port                  = each.value.port
  backend_port                   = each.value.port
  backend_address_pool_ids       = [azurerm_lb_backend_address_pool.role[each.value.role].id]
  probe_id                       = azurerm_lb_probe.this[each.key].id
  disable_outbound_snat          = true
}
