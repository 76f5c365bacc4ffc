# Images, snapshots, and sharing them.

locals {
  future_year = formatdate("YYYY", plantimestamp()) + 2
}

resource "aws_instance" "source" {
  ami           = local.image
  instance_type = "t3.micro"
}

resource "aws_ami_from_instance" "main" {
  name               = "from-instance-${var.step}"
  source_instance_id = aws_instance.source.id
}

resource "aws_ami_copy" "main" {
  name              = "copy"
  description       = "step ${var.step}"
  source_ami_id     = aws_ami_from_instance.main.id
  source_ami_region = "us-east-1"
}

resource "aws_ami_launch_permission" "main" {
  image_id   = aws_ami_copy.main.id
  account_id = var.other_account
}

resource "aws_s3_bucket" "disks" {
  bucket = "disks"
}

resource "aws_s3_object" "disk" {
  bucket = aws_s3_bucket.disks.id
  key    = "disk.raw"
  source = "disk.raw"
}

resource "aws_ebs_snapshot_import" "main" {
  disk_container {
    format = "RAW"
    user_bucket {
      s3_bucket = aws_s3_object.disk.bucket
      s3_key    = aws_s3_object.disk.key
    }
  }
}

resource "aws_ami" "registered" {
  name                = "registered"
  description         = "step ${var.step}"
  virtualization_type = "hvm"
  boot_mode           = "uefi"
  tpm_support         = "v2.0"
  ena_support         = true
  imds_support        = "v2.0"
  deprecation_time    = local.first ? null : "${local.future_year}-06-01T00:00:00.000Z"
  root_device_name    = "/dev/xvda"
  ebs_block_device {
    device_name = "/dev/xvda"
    snapshot_id = aws_ebs_snapshot_import.main.id
    volume_type = "gp3"
    volume_size = 8
  }
}

resource "aws_ebs_volume" "restored" {
  availability_zone = "us-east-1b"
  snapshot_id       = aws_ebs_snapshot_import.main.id
  size              = 4 * var.step
  type              = "gp3"
  throughput        = 125 * var.step
}

resource "aws_ebs_snapshot" "main" {
  volume_id   = aws_ebs_volume.restored.id
  description = "step ${var.step}"
}

resource "aws_snapshot_create_volume_permission" "main" {
  snapshot_id = aws_ebs_snapshot.main.id
  account_id  = var.other_account
}

resource "aws_ebs_snapshot_copy" "main" {
  source_snapshot_id = aws_ebs_snapshot.main.id
  source_region      = "us-east-1"
  description        = "copy"
}

data "aws_ami_ids" "own" {
  owners             = ["self"]
  include_deprecated = true
  depends_on         = [aws_ami.registered, aws_ami_copy.main]
}

data "aws_ebs_snapshot" "latest" {
  most_recent = true
  owners      = ["self"]
  filter {
    name   = "volume-id"
    values = [aws_ebs_volume.restored.id]
  }
  depends_on = [aws_ebs_snapshot.main]
}

output "checks" {
  value = {
    own_images    = length(data.aws_ami_ids.own.ids) == 3
    root_snapshot = aws_ami.registered.root_snapshot_id == aws_ebs_snapshot_import.main.id
    snapshot      = data.aws_ebs_snapshot.latest.id == aws_ebs_snapshot.main.id
    copy_size     = aws_ebs_snapshot_copy.main.volume_size == 4 * var.step
  }
}
