# A web server on a stock Debian image, in the default VPC.
# docs/use/terraform.md explains how to apply it.

provider "aws" {
  # The region comes from AWS_REGION. This setting also allows names that AWS lacks, such as eucad-1.
  skip_region_validation = true
}

data "aws_ami" "debian" {
  most_recent = true
  owners      = ["136693071363"] # Debian

  filter {
    name   = "name"
    values = ["debian-12-amd64-*"]
  }
}

resource "aws_security_group" "web" {
  name_prefix = "web-"

  ingress {
    protocol    = "tcp"
    from_port   = 80
    to_port     = 80
    cidr_blocks = ["0.0.0.0/0"]
  }

  egress {
    protocol    = "-1"
    from_port   = 0
    to_port     = 0
    cidr_blocks = ["0.0.0.0/0"]
  }
}

resource "aws_instance" "web" {
  ami                    = data.aws_ami.debian.id
  instance_type          = "t3.micro"
  vpc_security_group_ids = [aws_security_group.web.id]

  # The image includes Python, so the instance needs no package mirror.
  user_data_replace_on_change = true
  user_data                   = <<-END
    #!/bin/sh
    mkdir -p /srv/www
    echo "Hello, World" >/srv/www/index.html
    cat >/etc/systemd/system/web.service <<UNIT
    [Service]
    ExecStart=/usr/bin/python3 -m http.server 80 --directory /srv/www
    DynamicUser=yes
    AmbientCapabilities=CAP_NET_BIND_SERVICE
    [Install]
    WantedBy=multi-user.target
    UNIT
    systemctl enable --now --no-block web
  END

  tags = { Name = "web" }
}

output "url" {
  value = "http://${aws_instance.web.public_ip}/"
}
