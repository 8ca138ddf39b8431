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
	"security.inter.broker.protocol": "",
	"zookeeper.connect":              "--zookeeper",
}

// warnOfKafkaVariables names the variables with which Kafka's images configure a broker. It leaves out those that
// name no broker key, such as KAFKA_HOME or an application's KAFKA_BOOTSTRAP_SERVERS, and all values, which may be secret.
func warnOfKafkaVariables(environ []string, secure bool, log logrus.FieldLogger) {
	var ignored []string
	var limit string
	for _, pair := range environ {
		name, value, _ := strings.Cut(pair, "=")
		rest, ok := strings.CutPrefix(name, "KAFKA_")
		if !ok || value == "" {
			continue
		}
		key := strings.ToLower(strings.ReplaceAll(strings.TrimPrefix(rest, "CFG_"), "_", ".")) // Bitnami's images add CFG_
		flag, configures := flagForKey(key, value, secure)
		if flag != "" {
			ignored = append(ignored, name+" (use "+flag+")")
		} else if configures {
			ignored = append(ignored, name)
		}
		if flag == secureFlag {
			limit = "; --secure makes its own listeners, certificates and users, and does not work with --advertise-second"
		}
	}
	if slices.Sort(ignored); len(ignored) > 0 {
		log.Warn("dev ignores the variables of Kafka's images: " + strings.Join(ignored, ", ") + limit)
	}
}

const secureFlag = "--secure"

// flagForKey returns the flag that gives dev a broker's key, or "" if none would have an effect.
func flagForKey(key, value string, secure bool) (flag string, isKey bool) {
	_, bare := configkeys.Split(key)
	k, known := configkeys.OfKafka(bare)
	flag, special := flagsForKeys[key]
	switch {
	case securesListeners(k, value) && !secure:
		return secureFlag, true
	case special || !known || securesListeners(k, value): // --secure has chosen those
		return flag, special || known
	case key == bare && k.By&(configkeys.Dev|configkeys.Controller|configkeys.Port) != 0:
		return "--set " + key + "=VALUE", true
	}
	return "", true
}

// securesListeners reports whether a key is about TLS or SASL, which dev's listeners have only with --secure.
func securesListeners(k configkeys.Key, value string) bool {
	switch k.Name {
	case "listener.security.protocol.map", "security.inter.broker.protocol":
		value = strings.ToUpper(value)
		return strings.Contains(value, "SSL") || strings.Contains(value, "SASL")
	case "authorizer.class.name", "super.users", "allow.everyone.if.no.acl.found":
		return false
	}
	return k.Security()
}
