locals {
  # Each role has a quarter of the network, so that firewall rules can name it by its range.
  ranges = { for index, role in ["server", "client", "balancer"] : role => cidrsubnet(var.network_cidr, 2, index) }
  subnets = merge([for role, range in local.ranges : {
    for zone in range(3) : "${role}-${zone}" => { role = role, zone = zone, cidr = cidrsubnet(range, 2, zone) }
  }]...)

  # Pools fill the zones in order. Gateways for empty zones would cost money, and use up the quota of Elastic IPs.
  client_zone_count = length(distinct([for machine in local.machines : machine.zone if machine.role == "client"]))
}

resource "aws_vpc" "this" {
  cidr_block           = var.network_cidr
  enable_dns_hostnames = true
  tags                 = { Name = local.prefix }
}

resource "aws_subnet" "this" {
  for_each = local.subnets

  vpc_id            = aws_vpc.this.id
  availability_zone = var.zones[each.value.zone]
  cidr_block        = each.value.cidr
  tags              = { Name = "${local.prefix}-${each.key}" }
}

resource "aws_internet_gateway" "this" {
  vpc_id = aws_vpc.this.id
  tags   = { Name = local.prefix }
}

resource "aws_route_table" "public" {
  vpc_id = aws_vpc.this.id
  tags   = { Name = "${local.prefix}-public" }
}

resource "aws_route" "public" {
  route_table_id         = aws_route_table.public.id
  destination_cidr_block = "0.0.0.0/0"
  gateway_id             = aws_internet_gateway.this.id
}

resource "aws_route_table_association" "public" {
  for_each = { for name, subnet in local.subnets : name => subnet if subnet.role != "client" }

  subnet_id      = aws_subnet.this[each.key].id
  route_table_id = aws_route.public.route_table_id
}

resource "aws_eip" "nat" {
  count = local.client_zone_count

  domain = "vpc"
  tags   = { Name = "${local.prefix}-nat-${count.index}" }
}

# Each zone has its own gateway, so that the loss of a zone does not cut off the clients of the others.
resource "aws_nat_gateway" "this" {
  count = local.client_zone_count

  allocation_id = aws_eip.nat[count.index].id
  subnet_id     = aws_route_table_association.public["balancer-${count.index}"].subnet_id
  tags          = { Name = "${local.prefix}-${count.index}" }
}

resource "aws_route_table" "client" {
  count = local.client_zone_count

  vpc_id = aws_vpc.this.id
  tags   = { Name = "${local.prefix}-client-${count.index}" }
}

resource "aws_route" "client" {
  count = local.client_zone_count

  route_table_id         = aws_route_table.client[count.index].id
  destination_cidr_block = "0.0.0.0/0"
  nat_gateway_id         = aws_nat_gateway.this[count.index].id
}

resource "aws_route_table_association" "client" {
  count = local.client_zone_count

  subnet_id      = aws_subnet.this["client-${count.index}"].id
  route_table_id = aws_route.client[count.index].route_table_id
}

resource "aws_security_group" "role" {
  for_each = local.roles

  name        = "${local.prefix}-${each.key}"
  description = "Drover ${each.key}s"
  vpc_id      = aws_vpc.this.id

  dynamic "ingress" {
    for_each = { for name, rule in module.region.firewall_rules : name => rule if rule.role == each.key }

    content {
      description = ingress.key
      protocol    = ingress.value.protocol
      from_port   = ingress.value.port
      to_port     = ingress.value.last_port
      cidr_blocks = distinct(concat([for role in ingress.value.from : local.ranges[role]], ingress.value.cidrs))
    }
  }

  egress {
    protocol    = "-1"
    from_port   = 0
    to_port     = 0
    cidr_blocks = ["0.0.0.0/0"]
  }
}

# An interface outlives its machine, so a replacement has the same addresses from its first second.
resource "aws_network_interface" "machine" {
  for_each = local.machines

  subnet_id       = aws_subnet.this["${each.value.role}-${each.value.zone}"].id
  security_groups = [aws_security_group.role[each.value.role].id]
  tags            = { Name = "${var.name}-${each.key}" }
}

resource "aws_eip" "server" {
  for_each = module.region.server_names

  domain = "vpc"
  tags   = { Name = "${var.name}-${each.key}" }
}

resource "aws_eip_association" "server" {
  for_each = module.region.server_names

  allocation_id        = aws_eip.server[each.key].id
  network_interface_id = aws_network_interface.machine[each.key].id

  depends_on = [aws_internet_gateway.this]
}
