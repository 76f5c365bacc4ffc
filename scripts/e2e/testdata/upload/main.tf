# An upload to a bucket calls a function, which writes the object's content to a queue.

resource "aws_s3_bucket" "uploads" {
  bucket        = "uploads"
  force_destroy = true
}

resource "aws_sqs_queue" "seen" {
  name = "seen"
}

resource "aws_iam_role" "function" {
  name = "on-upload"
  assume_role_policy = jsonencode({
    Version   = "2012-10-17"
    Statement = [{ Effect = "Allow", Action = "sts:AssumeRole", Principal = { Service = "lambda.amazonaws.com" } }]
  })
}

resource "aws_iam_role_policy" "function" {
  role = aws_iam_role.function.id
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [
      { Effect = "Allow", Action = "s3:GetObject", Resource = "${aws_s3_bucket.uploads.arn}/*" },
      { Effect = "Allow", Action = "sqs:SendMessage", Resource = aws_sqs_queue.seen.arn },
    ]
  })
}

resource "aws_lambda_function" "on_upload" {
  function_name = "on-upload"
  role          = aws_iam_role.function.arn
  runtime       = "python3.13"
  handler       = "upload.handler"
  filename      = "upload.zip"
  timeout       = 60
  environment {
    variables = { QUEUE = aws_sqs_queue.seen.url }
  }
}

resource "aws_lambda_permission" "bucket" {
  function_name = aws_lambda_function.on_upload.function_name
  action        = "lambda:InvokeFunction"
  principal     = "s3.amazonaws.com"
  source_arn    = aws_s3_bucket.uploads.arn
}

resource "aws_s3_bucket_notification" "uploads" {
  bucket = aws_s3_bucket.uploads.id
  lambda_function {
    lambda_function_arn = aws_lambda_function.on_upload.arn
    events              = ["s3:ObjectCreated:*"]
  }
  depends_on = [aws_lambda_permission.bucket]
}

output "queue" {
  value = aws_sqs_queue.seen.url
}
