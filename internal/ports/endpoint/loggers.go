package endpoint

import (
	"slices"
	"strings"

	"github.com/sirupsen/logrus"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// rootLogger is the only logger of a process (KIP-412).
const rootLogger = "root"

// levelNames are Kafka's names of the levels from logrus.FatalLevel on.
var levelNames = []string{"FATAL", "ERROR", "WARN", "INFO", "DEBUG", "TRACE"}

// DescribeLoggers returns the entries of a BROKER_LOGGER resource.
func DescribeLoggers(log logrus.FieldLogger) []kmsg.DescribeConfigsResponseResourceConfig {
	if log == nil {
		return nil
	}
	level := min(max(log.WithFields(nil).Logger.GetLevel(), logrus.FatalLevel), logrus.TraceLevel)
	c := kmsg.NewDescribeConfigsResponseResourceConfig()
	c.Name, c.Value, c.Source = rootLogger, new(levelNames[level-logrus.FatalLevel]), kmsg.ConfigSourceDynamicBrokerLoggerConfig
	return []kmsg.DescribeConfigsResponseResourceConfig{c}
}

// ApplyToLogger applies the change of a BROKER_LOGGER resource. An error is an *apierror.Error.
func (c ConfigChange) ApplyToLogger(log logrus.FieldLogger, validateOnly bool) error {
	if c.whole {
		return apierror.New(kafka.InvalidRequest, "loggers are changed by IncrementalAlterConfigs only")
	}
	level := -1
	for _, op := range c.ops {
		if op.Name != rootLogger {
			return apierror.New(kafka.InvalidConfig, "there is no logger %q; the only one is %s", op.Name, rootLogger)
		}
		if op.Op != kmsg.IncrementalAlterConfigOpSet {
			return apierror.New(kafka.InvalidRequest, "the level of the logger %s can only be set", rootLogger)
		}
		if level = slices.Index(levelNames, *op.Value); level < 0 {
			return apierror.New(kafka.InvalidConfig, "%q is not a log level; use one of %s", *op.Value, strings.Join(levelNames, ", "))
		}
	}
	if level >= 0 && !validateOnly {
		log.WithFields(nil).Logger.SetLevel(logrus.FatalLevel + logrus.Level(level))
	}
	return nil
}
