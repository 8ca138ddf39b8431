package servecmd

import (
	"slices"
	"strings"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
)

// flagsForKeys has what replaces the variables of Kafka's images for which --set would not do.
var flagsForKeys = map[string]string{
	"create.topics":                  "--topic",
	"listeners":                      "--bind and --port-base",
	"advertised.listeners":           "--advertise and --advertise-second",
	"advertised.host.name":           "--advertise",
	"advertised.port":                "--advertise",
	"listener.security.protocol.map": "",
	"zookeeper.connect":              "--zookeeper",
}

// warnOfKafkaVariables names the variables with which Kafka's images configure a broker. It leaves out those that
// name no broker key, such as KAFKA_HOME or an application's KAFKA_BOOTSTRAP_SERVERS, and all values, which may be secret.
func warnOfKafkaVariables(environ []string, log logrus.FieldLogger) {
	var ignored []string
	for _, pair := range environ {
		name, value, _ := strings.Cut(pair, "=")
		rest, ok := strings.CutPrefix(name, "KAFKA_")
		if !ok || value == "" {
			continue
		}
		key := strings.ToLower(strings.ReplaceAll(strings.TrimPrefix(rest, "CFG_"), "_", ".")) // Bitnami's images add CFG_
		flag, special := flagsForKeys[key]
		k, known := configkeys.OfKafka(key)
		if !special && k.By&(configkeys.Dev|configkeys.Controller|configkeys.Port) != 0 {
			flag = "--set " + key + "=VALUE"
		}
		if flag != "" {
			ignored = append(ignored, name+" (use "+flag+")")
		} else if known || special {
			ignored = append(ignored, name)
		}
	}
	if slices.Sort(ignored); len(ignored) > 0 {
		log.Warn("dev ignores the variables of Kafka's images: " + strings.Join(ignored, ", "))
	}
}
