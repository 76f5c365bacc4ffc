# A configuration that keeps its state in S3, encrypted and locked.
# docs/use/terraform.md explains how to apply it.

terraform {
  backend "s3" {
    bucket                 = "tofu-state"
    key                    = "example/terraform.tfstate"
    encrypt                = true
    use_lockfile           = true
    use_path_style         = true
    skip_region_validation = true
  }
}

provider "aws" {
  # The region comes from AWS_REGION. This setting also allows names that AWS lacks, such as eucad-1.
  skip_region_validation = true
}

resource "aws_vpc" "example" {
  cidr_block = "10.0.0.0/16"
}
