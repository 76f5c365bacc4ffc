package doctest

// AWSFunction is shell code to run before a page's commands. The manual assumes an AWS CLI that reads
// AWS_ENDPOINT_URL, which Debian 12's ignores. The function fails without that variable, so no test can reach AWS.
const AWSFunction = `aws() { command aws --endpoint-url "${AWS_ENDPOINT_URL:?}" "$@"; }` + "\n"
