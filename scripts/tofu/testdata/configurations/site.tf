# A local gateway. The provisioner does the operator's part.

resource "aws_vpc" "main" {
  cidr_block = "10.1.0.0/16"

  provisioner "local-exec" {
    command = <<-END
      eucad site-network list | grep -q ^lab ||
        eucad site-network add lab --zone us-east-1a --interface eth1 --address 192.168.40.2/24
      eucad site-network grant lab ${self.id}
    END
  }
}

data "aws_ec2_local_gateway" "lab" {
  tags       = { Name = "lab" }
  depends_on = [aws_vpc.main]
}

data "aws_ec2_local_gateway_route_table" "lab" {
  local_gateway_id = data.aws_ec2_local_gateway.lab.id
}

data "aws_ec2_local_gateway_virtual_interface_group" "lab" {
  local_gateway_id = data.aws_ec2_local_gateway.lab.id
}

data "aws_ec2_local_gateway_virtual_interface" "lab" {
  id = one(data.aws_ec2_local_gateway_virtual_interface_group.lab.local_gateway_virtual_interface_ids)
}

resource "aws_ec2_local_gateway_route_table_vpc_association" "lab" {
  local_gateway_route_table_id = data.aws_ec2_local_gateway_route_table.lab.id
  vpc_id                       = aws_vpc.main.id
}

resource "aws_route" "lab" {
  route_table_id         = aws_vpc.main.main_route_table_id
  destination_cidr_block = local.first ? "192.168.40.0/24" : "192.168.40.0/25"
  local_gateway_id       = aws_ec2_local_gateway_route_table_vpc_association.lab.local_gateway_id
}

output "checks" {
  value = {
    route   = aws_route.lab.state == "active"
    address = data.aws_ec2_local_gateway_virtual_interface.lab.local_address == "192.168.40.2/24"
  }
}
