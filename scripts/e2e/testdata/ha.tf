# TestHighAvailability cuts a host's power while the first instance is created. The rest follows that instance.

variable "name" { type = string }
variable "image" { type = string }
variable "bucket" { type = string }

provider "aws" {}

locals {
  tags = { apply = var.name }
}

resource "aws_vpc" "main" {
  cidr_block = "10.8.0.0/16"
  tags       = local.tags
}

resource "aws_subnet" "first" {
  vpc_id     = aws_vpc.main.id
  cidr_block = "10.8.1.0/24"
  tags       = local.tags
}

resource "aws_instance" "first" {
  ami           = var.image
  instance_type = "t2.nano"
  subnet_id     = aws_subnet.first.id
  tags          = local.tags
}

resource "aws_subnet" "second" {
  vpc_id     = aws_vpc.main.id
  cidr_block = "10.8.2.0/24"
  tags       = local.tags
  depends_on = [aws_instance.first]
}

resource "aws_security_group" "second" {
  vpc_id = aws_vpc.main.id
  tags   = local.tags

  ingress {
    protocol    = "tcp"
    from_port   = 22
    to_port     = 22
    cidr_blocks = ["${aws_instance.first.private_ip}/32"]
  }
}

resource "aws_instance" "second" {
  ami                    = var.image
  instance_type          = "t2.nano"
  subnet_id              = aws_subnet.second.id
  vpc_security_group_ids = [aws_security_group.second.id]
  tags                   = local.tags
}

resource "aws_ebs_volume" "data" {
  availability_zone = aws_instance.first.availability_zone
  size              = 1
  tags              = local.tags
}

resource "aws_s3_object" "inventory" {
  bucket  = var.bucket
  key     = "inventory-${var.name}"
  content = join("\n", [for _ in range(1000) : aws_instance.first.id]) # large enough for radosgw
}
