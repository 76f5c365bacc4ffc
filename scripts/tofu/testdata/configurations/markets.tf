# Spot instances, fleets, Capacity Reservations and Dedicated Hosts.

resource "aws_instance" "spot" {
  ami           = local.image
  instance_type = "t3.micro"
  instance_market_options {
    market_type = "spot"
    spot_options {
      spot_instance_type             = "persistent"
      instance_interruption_behavior = "stop"
    }
  }
}

resource "aws_instance" "hibernating" {
  ami           = local.image
  instance_type = "t3.micro"
  hibernation   = true
  instance_market_options {
    market_type = "spot"
    spot_options {
      spot_instance_type             = "persistent"
      instance_interruption_behavior = "hibernate"
    }
  }
}

resource "aws_spot_instance_request" "main" {
  ami                  = local.image
  instance_type        = local.first ? "t3.nano" : "t3.micro"
  spot_price           = "1"
  wait_for_fulfillment = true
}

data "aws_ec2_spot_price" "main" {
  instance_type     = "t3.micro"
  availability_zone = aws_instance.spot.availability_zone
  filter {
    name   = "product-description"
    values = ["Linux/UNIX"]
  }
}

resource "aws_launch_template" "main" {
  name          = "fleet"
  image_id      = local.image
  instance_type = "t3.nano"
}

resource "aws_spot_fleet_request" "main" {
  iam_fleet_role                      = "arn:aws:iam::${split(":", aws_launch_template.main.arn)[4]}:role/fleet"
  target_capacity                     = var.step
  terminate_instances_with_expiration = true
  launch_specification {
    ami           = local.image
    instance_type = "t3.nano"
    user_data     = "hello"
    tags          = { Name = "worker" }
  }
}

resource "aws_ec2_fleet" "maintain" {
  terminate_instances = true
  launch_template_config {
    launch_template_specification {
      launch_template_id = aws_launch_template.main.id
      version            = "1"
    }
    override {
      instance_type     = "t3.micro"
      weighted_capacity = 2
    }
    override {
      instance_type     = "t3.nano"
      weighted_capacity = 1
    }
  }
  spot_options {
    allocation_strategy = "diversified"
  }
  target_capacity_specification {
    default_target_capacity_type = "spot"
    on_demand_target_capacity    = 1
    total_target_capacity        = 2 + var.step
  }
}

resource "aws_ec2_capacity_reservation" "main" {
  instance_type           = "t3.small"
  instance_platform       = "Linux/UNIX"
  availability_zone       = "us-east-1a"
  instance_count          = var.step
  instance_match_criteria = "targeted"
}

resource "aws_instance" "reserved" {
  ami               = local.image
  instance_type     = "t3.small"
  availability_zone = "us-east-1a"
  capacity_reservation_specification {
    capacity_reservation_target {
      capacity_reservation_id = aws_ec2_capacity_reservation.main.id
    }
  }
}

data "aws_ec2_capacity_block_offering" "main" {
  instance_type           = "t3.nano"
  instance_count          = 1
  capacity_duration_hours = 24
}

resource "aws_ec2_host" "main" {
  instance_family   = "t3"
  availability_zone = "us-east-1b"
  auto_placement    = local.first ? "off" : "on"
}

resource "aws_instance" "dedicated" {
  ami               = local.image
  instance_type     = "t3.micro"
  availability_zone = "us-east-1b"
  tenancy           = "host"
  host_id           = aws_ec2_host.main.id
}

output "checks" {
  value = {
    lifecycle = aws_instance.spot.instance_lifecycle == "spot"
    fulfilled = aws_spot_instance_request.main.spot_bid_status == "fulfilled"
    price     = data.aws_ec2_spot_price.main.spot_price >= 0
    offering  = data.aws_ec2_capacity_block_offering.main.availability_zone != ""
    host      = aws_instance.dedicated.host_id == aws_ec2_host.main.id
  }
}
