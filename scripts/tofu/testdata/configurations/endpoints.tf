# VPC endpoints, IPv6-only subnets, DNS names and delegated prefixes.

resource "aws_vpc" "main" {
  cidr_block                       = "10.0.0.0/16"
  enable_dns_hostnames             = true
  assign_generated_ipv6_cidr_block = true
  tags                             = { "eucad:aws-names" = "global" }
}

resource "aws_subnet" "a" {
  vpc_id                              = aws_vpc.main.id
  cidr_block                          = "10.0.1.0/24"
  ipv6_cidr_block                     = cidrsubnet(aws_vpc.main.ipv6_cidr_block, 8, 1)
  availability_zone                   = "us-east-1a"
  private_dns_hostname_type_on_launch = local.first ? "ip-name" : "resource-name"
}

resource "aws_subnet" "b" {
  vpc_id            = aws_vpc.main.id
  cidr_block        = "10.0.2.0/24"
  availability_zone = "us-east-1b"
}

resource "aws_subnet" "ipv6_only" {
  vpc_id                                         = aws_vpc.main.id
  ipv6_cidr_block                                = cidrsubnet(aws_vpc.main.ipv6_cidr_block, 8, 10 + var.step)
  availability_zone                              = "us-east-1c"
  ipv6_native                                    = true
  assign_ipv6_address_on_creation                = true
  enable_dns64                                   = true
  enable_resource_name_dns_aaaa_record_on_launch = true
}

resource "aws_instance" "ipv6_only" {
  ami           = local.image
  instance_type = "t3.micro"
  subnet_id     = aws_subnet.ipv6_only.id
}

resource "aws_instance" "named" {
  ami           = local.image
  instance_type = "t3.micro"
  subnet_id     = aws_subnet.b.id
  private_dns_name_options {
    hostname_type                     = "resource-name"
    enable_resource_name_dns_a_record = local.first
  }
}

resource "aws_network_interface" "prefixes" {
  subnet_id         = aws_subnet.a.id
  ipv4_prefix_count = var.step
  ipv6_prefix_count = var.step
}

resource "aws_route_table" "main" {
  vpc_id = aws_vpc.main.id
}

resource "aws_security_group" "one" {
  name   = "one"
  vpc_id = aws_vpc.main.id
}

data "aws_vpc_endpoint_service" "s3" {
  service      = "s3"
  service_type = "Gateway"
}

resource "aws_vpc_endpoint" "s3" {
  vpc_id       = aws_vpc.main.id
  service_name = data.aws_vpc_endpoint_service.s3.service_name
}

resource "aws_vpc_endpoint_route_table_association" "s3" {
  vpc_endpoint_id = aws_vpc_endpoint.s3.id
  route_table_id  = aws_route_table.main.id
}

resource "aws_vpc_endpoint_policy" "s3" {
  vpc_endpoint_id = aws_vpc_endpoint.s3.id
  policy = jsonencode({
    Version   = "2012-10-17"
    Statement = [{ Effect = "Allow", Principal = "*", Action = "s3:GetObject", Resource = "arn:aws:s3:::step-${var.step}/*" }]
  })
}

resource "aws_vpc_endpoint" "ssm" {
  vpc_id              = aws_vpc.main.id
  service_name        = "com.amazonaws.us-east-1.ssm"
  vpc_endpoint_type   = "Interface"
  subnet_ids          = local.first ? [aws_subnet.a.id] : [aws_subnet.a.id, aws_subnet.b.id]
  security_group_ids  = [aws_security_group.one.id]
  private_dns_enabled = true
}

resource "aws_vpc_endpoint" "ec2" {
  vpc_id            = aws_vpc.main.id
  service_name      = "com.amazonaws.us-east-1.ec2"
  vpc_endpoint_type = "Interface"
}

resource "aws_vpc_endpoint_subnet_association" "ec2" {
  vpc_endpoint_id = aws_vpc_endpoint.ec2.id
  subnet_id       = local.first ? aws_subnet.a.id : aws_subnet.b.id
}

resource "aws_vpc_endpoint_security_group_association" "ec2" {
  vpc_endpoint_id   = aws_vpc_endpoint.ec2.id
  security_group_id = aws_security_group.one.id
}

resource "aws_vpc_endpoint_private_dns" "ec2" {
  vpc_endpoint_id     = aws_vpc_endpoint.ec2.id
  private_dns_enabled = local.first
}

output "checks" {
  value = {
    gateway_prefix_list = startswith(aws_vpc_endpoint.s3.prefix_list_id, "pl-")
    endpoint_interfaces = length(aws_vpc_endpoint.ssm.network_interface_ids) == var.step
    endpoint_names      = contains(aws_vpc_endpoint.ssm.dns_entry[*].dns_name, "ssm.us-east-1.amazonaws.com")
    ipv6_only           = aws_instance.ipv6_only.private_ip == "" && length(aws_instance.ipv6_only.ipv6_addresses) == 1
    resource_name       = startswith(aws_instance.named.private_dns, aws_instance.named.id)
    prefixes            = length(aws_network_interface.prefixes.ipv4_prefixes) > 0
  }
}
