# Routes and rules are separate resources, so that an apply keeps those that the cloud controller adds.

data "aws_availability_zones" "all" {}

resource "aws_vpc" "cluster" {
  cidr_block           = "10.20.0.0/16"
  enable_dns_hostnames = true

  tags = {
    # Karpenter calls IAM, which is global.
    "eucad:aws-names" = "global"

    # Kubernetes' registry redirects downloads to this bucket at Amazon.
    "eucad:aws-names-except" = "prod-registry-k8s-io-us-east-1.s3.dualstack.us-east-1.amazonaws.com"
  }
}

resource "aws_subnet" "nodes" {
  count                   = length(data.aws_availability_zones.all.names)
  vpc_id                  = aws_vpc.cluster.id
  availability_zone       = data.aws_availability_zones.all.names[count.index]
  cidr_block              = cidrsubnet(aws_vpc.cluster.cidr_block, 6, count.index)
  map_public_ip_on_launch = true
  tags                    = local.owned
}

resource "aws_internet_gateway" "cluster" {
  vpc_id = aws_vpc.cluster.id
}

resource "aws_route_table" "nodes" {
  vpc_id = aws_vpc.cluster.id
  tags   = local.owned
}

resource "aws_route" "internet" {
  route_table_id         = aws_route_table.nodes.id
  destination_cidr_block = "0.0.0.0/0"
  gateway_id             = aws_internet_gateway.cluster.id
}

resource "aws_route_table_association" "nodes" {
  count          = length(aws_subnet.nodes)
  route_table_id = aws_route_table.nodes.id
  subnet_id      = aws_subnet.nodes[count.index].id
}

resource "aws_security_group" "nodes" {
  name   = "k8s-nodes"
  vpc_id = aws_vpc.cluster.id
  tags   = local.owned
}

resource "aws_vpc_security_group_ingress_rule" "admin" {
  for_each          = { ssh = 22, api = 6443 }
  security_group_id = aws_security_group.nodes.id
  ip_protocol       = "tcp"
  from_port         = each.value
  to_port           = each.value
  cidr_ipv4         = "0.0.0.0/0"
}

resource "aws_vpc_security_group_ingress_rule" "nodes" {
  security_group_id            = aws_security_group.nodes.id
  ip_protocol                  = "-1"
  referenced_security_group_id = aws_security_group.nodes.id
}

resource "aws_vpc_security_group_ingress_rule" "pods" {
  security_group_id = aws_security_group.nodes.id
  ip_protocol       = "-1"
  cidr_ipv4         = local.pods
}

resource "aws_vpc_security_group_egress_rule" "all" {
  security_group_id = aws_security_group.nodes.id
  ip_protocol       = "-1"
  cidr_ipv4         = "0.0.0.0/0"
}
