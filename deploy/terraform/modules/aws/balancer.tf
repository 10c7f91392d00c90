locals {
  targets = merge([for listener, rule in module.region.listeners : {
    for name, machine in local.machines : "${listener}/${name}" => { listener = listener, machine = name } if machine.role == rule.role
  }]...)
}

resource "aws_security_group" "balancer" {
  name        = "${local.prefix}-balancer"
  description = "Drover load balancer"
  vpc_id      = aws_vpc.this.id

  # This is an attribute because the provider keeps the old rules if no block is left.
  ingress = [for name, listener in module.region.listeners : {
    description      = name
    protocol         = "tcp"
    from_port        = listener.port
    to_port          = listener.port
    cidr_blocks      = listener.cidrs
    ipv6_cidr_blocks = []
    prefix_list_ids  = []
    security_groups  = []
    self             = false
  } if length(listener.cidrs) > 0]

  egress {
    protocol    = "tcp"
    from_port   = 1
    to_port     = 65535
    cidr_blocks = [var.network_cidr]
  }
}

resource "aws_lb" "this" {
  name                             = local.prefix
  load_balancer_type               = "network"
  subnets                          = [for zone in range(3) : aws_route_table_association.public["balancer-${zone}"].subnet_id]
  security_groups                  = [aws_security_group.balancer.id]
  enable_cross_zone_load_balancing = true
}

resource "aws_lb_target_group" "this" {
  for_each = module.region.listeners

  name     = "${local.prefix}-${each.value.port}"
  vpc_id   = aws_vpc.this.id
  protocol = "TCP"
  port     = each.value.port

  health_check {
    protocol            = "TCP"
    interval            = 5
    timeout             = 4
    healthy_threshold   = 2
    unhealthy_threshold = 2
  }
}

resource "aws_lb_listener" "this" {
  for_each = module.region.listeners

  load_balancer_arn = aws_lb.this.arn
  protocol          = "TCP"
  port              = each.value.port

  default_action {
    type             = "forward"
    target_group_arn = aws_lb_target_group.this[each.key].arn
  }
}

resource "aws_lb_target_group_attachment" "machine" {
  for_each = local.targets

  target_group_arn = aws_lb_target_group.this[each.value.listener].arn
  target_id        = aws_instance.machine[each.value.machine].id
}
