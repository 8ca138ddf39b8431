package zkmeta_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestRedact(t *testing.T) {
	const broker, topic = "/config/brokers/11", "/config/topics/log"
	for _, tc := range []struct{ path, data, want, keys string }{
		{topic, `{"config": {"ssl.key.password" : "4711" , "a":"password"}}`, `{"config": {"ssl.key.password" : "" , "a":"password"}}`, "ssl.key.password"},
		{topic, `{"config":{"x.jaas.config":"a\"4711","x.jaas.config":"4711"}}`, `{"config":{"x.jaas.config":"","x.jaas.config":""}}`, "x.jaas.config"},
		{topic, `{"config":{"pass\u0077ord":"4711"}}`, `{"config":{"pass\u0077ord":""}}`, "password"},
		{broker, `{"n":1e999,"config":{"Secret": 4711 }}`, `{"n":0,"config":{"Secret": 0 }}`, "Secret,n"},
		{topic, `{"config":{"password":"4711","a":"b"}}4711"}}`, `{"config":{"password":"","a":"b"}}`, "(other text),password"},
		{broker, `{"version":1,"config":"password 4711"}`, `{"version":1,"config":""}`, "config"},
		{broker, `{"configs":[{"name":"password","value":4711}]}`, `{"configs":[{"name":"","value":0}]}`, "name,value"},
		{broker, `"{\"config\":{\"password\":\"4711\"}}"`, `""`, "(other text)"},
		{topic, `{"config":{"a":"b", "password=4711":"c"}}`, `{"config":{"a":"b", "":"c"}}`, "(other text)"},
		{topic, `{"config":{"a":"salt:1,encryptedPassword:4711"}}`, `{"config":{"a":""}}`, "a"},
		{topic, `{"config":{"aws.secret.access.key":"4711"}}`, `{"config":{"aws.secret.access.key":""}}`, "aws.secret.access.key"},
		{topic, `{"config":{"listeners":"TOKEN://:1","map":"TOKEN:SSL"}}`, `{"config":{"listeners":"TOKEN://:1","map":"TOKEN:SSL"}}`, ""},
		{topic, `{"config":{"a":"https://u:4711@h/x","b":"https://h:1/x"}}`, `{"config":{"a":"","b":"https://h:1/x"}}`, "a"},
		{topic, `{"config":{"a":"x, redis:\/\/:4711/#@h"}}`, `{"config":{"a":""}}`, "a"},
		{topic, `{"config":{"a":"https://me@example.com:4711@h"}}`, `{"config":{"a":""}}`, "a"},
		{topic, `{"config":{"a":"https://u:4711@h`, "(left out)", "*"},
		{topic, `{"config":{"a":"SSL://h:1","b":"1@h:2","c":"ssh://git@h:22"}}`, `{"config":{"a":"SSL://h:1","b":"1@h:2","c":"ssh://git@h:22"}}`, ""},
		{broker, strings.Join(strings.Split(`{"password":"4711"}`, ""), "\x00"), "(left out)", "*"},
		{broker, "{\"config\":{\"password\":\"4711\xff\"}}", "(left out)", "*"},
		{"/users/u", `{"version":1,"config":{"SCRAM-SHA-512":"4711"}}`, `{"version":1,"config":{"SCRAM-SHA-512":""}}`, "SCRAM-SHA-512"},
		{"/kafka" + broker, `{"config":{"password":"4711"}}`, `{"config":{"password":""}}`, "password"},
		{"/brokers/11", `"{\"config\":{\"password\":\"4711\"}}"`, `""`, "(other text)"},
		{"/config/changes/c", `{"entity_path":"topics/password"}`, `{"entity_path":"topics/password"}`, ""},
		{topic, `{"config":{"a":[{"keystore.key":["4711"]}]}}`, `{"config":{"a":[{"keystore.key":0}]}}`, "keystore.key"},
		{topic, `{"config":{"password":"4711`, `(left out)`, "*"},
		{topic, `{"config":{"a":`, `{"config":{"a":`, ""},
		{"/config/users/u/clients/c", "4711", "", "*"},
		{"/delegation_token/tokens/t", "4711", "", "*"},
		{"/kafka-acl-extended/prefixed/Topic/t", "4711", "", "*"},
		{topic, "\ufeff" + `{"config":{"password":"4711","a":"b"}}`, "\ufeff" + `{"config":{"password":"","a":"b"}}`, "password"},
		{topic, "\ufeff" + `{"config":{"a":"password"}}`, "\ufeff" + `{"config":{"a":"password"}}`, ""},
		{broker, "\ufeff\ufeff" + `{"config":{"password":"4711"}}`, "(left out)", "*"},
		{"/copy", "\ufeff" + `{"version":1,"config":{"password":"4711"}}`, "\ufeff" + `{"version":1,"config":{"password":""}}`, "password"},
		{broker, `{"version":1,"config":{"metrics.reporter.datadog.apikey":"4711","log.retention.ms":"1"}}`,
			`{"version":1,"config":{"metrics.reporter.datadog.apikey":"","log.retention.ms":"1"}}`, "metrics.reporter.datadog.apikey"},
		{broker, `{"config":{"listener.name.a.plain.pin":"4711","listener.name.a.max.connections":"1","leader.replication.throttled.rate":"1"}}`,
			`{"config":{"listener.name.a.plain.pin":"","listener.name.a.max.connections":"1","leader.replication.throttled.rate":"1"}}`, "listener.name.a.plain.pin"},
		{broker, `{"config":{"config":"4711","version":"4711"},"version":1,"pin":"4711"}`, `{"config":{"config":"","version":""},"version":1,"pin":""}`, "config,pin,version"},
		{broker, `{"config":{"listeners":"TOKEN://:1","ssl.key.password":"4711"}}`, `{"config":{"listeners":"TOKEN://:1","ssl.key.password":""}}`, "ssl.key.password"},
		{broker, `{"config":{"pin":"4711","num.io.threads":8}}`, `{"config":{"pin":"","num.io.threads":8}}`, "pin"},
		{broker, `{"config":{"pin":4711}}`, `{"config":{"pin":0}}`, "pin"},
		{broker, `{"settings":[["pin","4711"]]}`, `{"settings":[["",""]]}`, "settings"},
		{broker, `{"config":{"pin":"4711`, "(left out)", "*"},
		{broker, `{"version":1,"config":{}}`, `{"version":1,"config":{}}`, ""},
		{"/kafka" + broker, `{"config":{"pin":"4711"}}`, `{"config":{"pin":""}}`, "pin"},
		{"/consumers/x", `{"secret":"a"}`, `{"secret":"a"}`, ""},
	} {
		data := []byte(tc.data)
		clean, keys := zkmeta.Redact(tc.path, data)
		equal(t, tc.data, []string{string(clean), strings.Join(keys, ","), string(data)}, []string{tc.want, tc.keys, tc.data})
		_, before := zkpaths.DecodeConfig(tc.path, data)
		_, after := zkpaths.DecodeConfig(tc.path, clean)
		if strings.Contains(fmt.Sprint(before), "4711") || clean != nil && (before == nil) != (after == nil) {
			t.Errorf("%s: decoding gives %v, and after Redact %v", data, before, after)
		}

		b := treetest.Healthy()
		b.Set(tc.path, data)
		c := read(t, b)
		if text := fmt.Sprint(c.BrokerConfigs["11"], c.Topic("log").Config, c.Problems); strings.Contains(text, "4711") {
			t.Errorf("Read returns the secret: %s", text)
		}
		for _, p := range c.Problems {
			if text := fmt.Sprint(p.Unquoted); strings.Contains(text, "4711") {
				t.Errorf("the repair of an unquoted value would print the secret: %s", text)
			}
		}
	}
}
