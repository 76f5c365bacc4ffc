package lambda

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"eucad/api/lambda/wire"
	"eucad/api/query"
	"eucad/store/module/lambda"
)

// logLevels are in ascending order.
var logLevels = []string{"TRACE", "DEBUG", "INFO", "WARN", "ERROR", "FATAL"}

const defaultLevel = "INFO"

func setLogging(v *lambda.Version, c *wire.LoggingConfig) error {
	v.LogGroup, v.JSONLogs = cmp.Or(query.Val(c.LogGroup), defaultLogGroup(v.Name)), nil
	if query.Val(c.LogFormat) == "JSON" {
		v.JSONLogs = &lambda.LogLevels{Application: cmp.Or(query.Val(c.ApplicationLogLevel), defaultLevel),
			System: cmp.Or(query.Val(c.SystemLogLevel), defaultLevel)}
	} else if c.ApplicationLogLevel != nil || c.SystemLogLevel != nil {
		return invalid("LogLevel is not supported when LogFormat is set to 'Text'. Remove LogLevel from your request or " +
			"change the LogFormat to 'JSON' and try again.")
	}
	return nil
}

func describeLogging(v *lambda.Version) *wire.LoggingConfig {
	if l := v.JSONLogs; l != nil {
		return &wire.LoggingConfig{LogFormat: new("JSON"), LogGroup: &v.LogGroup, ApplicationLogLevel: &l.Application,
			SystemLogLevel: &l.System}
	}
	return &wire.LoggingConfig{LogFormat: new("Text"), LogGroup: &v.LogGroup}
}

// levelOf returns the level of a function's line. As on AWS, that is INFO unless it is JSON that names one.
func levelOf(line string) string {
	var record struct{ Level string }
	json.Unmarshal([]byte(line), &record) // other lines are fine
	switch level := strings.ToUpper(record.Level); {
	case level == "WARNING": // Python's names
		return "WARN"
	case level == "CRITICAL":
		return "FATAL"
	case slices.Contains(logLevels, level):
		return level
	}
	return defaultLevel
}

func reaches(level, least string) bool {
	return slices.Index(logLevels, level) >= slices.Index(logLevels, least)
}
