package lambda

import (
	"slices"
	"strings"

	"eucad/api/messaging"
)

const maxEnvironment = 4 << 10 // bytes, in JSON

// reservedVariables are those that Lambda sets itself.
// https://docs.aws.amazon.com/lambda/latest/dg/configuration-envvars.html#configuration-envvars-runtime
var reservedVariables = []string{"AWS_ACCESS_KEY", "AWS_ACCESS_KEY_ID", "AWS_DEFAULT_REGION", "AWS_EXECUTION_ENV",
	"AWS_LAMBDA_FUNCTION_MEMORY_SIZE", "AWS_LAMBDA_FUNCTION_NAME", "AWS_LAMBDA_FUNCTION_VERSION",
	"AWS_LAMBDA_INITIALIZATION_TYPE", "AWS_LAMBDA_LOG_GROUP_NAME", "AWS_LAMBDA_LOG_STREAM_NAME",
	"AWS_LAMBDA_RUNTIME_API", "AWS_REGION", "AWS_SECRET_ACCESS_KEY", "AWS_SECRET_KEY", "AWS_SESSION_TOKEN",
	"LAMBDA_RUNTIME_DIR", "LAMBDA_TASK_ROOT"}

// checkVariables quotes no value, unlike AWS, because the audit trail keeps its errors.
func checkVariables(variables map[string]string) error {
	const because = "Lambda was unable to configure your environment variables because the environment variables you " +
		"have provided "
	reserved := slices.DeleteFunc(slices.Clone(reservedVariables), func(name string) bool {
		_, used := variables[name]
		return !used
	})
	switch size := len(messaging.JSON(variables)); {
	case len(reserved) > 0:
		return invalid(because+"contains reserved keys that are currently not supported for modification. Reserved keys "+
			"used in this request: %s", strings.Join(reserved, ","))
	case size > maxEnvironment:
		return invalid(because+"exceeded the 4KB limit. Measured size: %d bytes", size)
	}
	for name, value := range variables {
		if strings.ContainsRune(value, 0) {
			return invalid(because+"contain a NUL character in %s", name)
		}
	}
	return nil
}
