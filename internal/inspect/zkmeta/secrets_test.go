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
	const broker = "/config/brokers/11"
	for _, tc := range []struct{ path, data, want, keys string }{
		{broker, `{"config": {"ssl.key.password" : "4711" , "a":"password"}}`, `{"config": {"ssl.key.password" : "" , "a":"password"}}`, "ssl.key.password"},
		{broker, `{"config":{"x.jaas.config":"a\"4711","x.jaas.config":"4711"}}`, `{"config":{"x.jaas.config":"","x.jaas.config":""}}`, "x.jaas.config"},
		{broker, `{"config":{"pass\u0077ord":"4711"}}`, `{"config":{"pass\u0077ord":""}}`, "password"},
		{broker, `{"n":1e999,"config":{"Secret": 4711 }}`, `{"n":0,"config":{"Secret": 0 }}`, "Secret,n"},
		{broker, `{"config":{"password":"4711","a":"b"}}4711"}}`, `{"config":{"password":"","a":"b"}}`, "(other text),password"},
		{broker, `{"version":1,"config":"password 4711"}`, `{"version":1,"config":""}`, "config"},
		{broker, `{"configs":[{"name":"password","value":4711}]}`, `{"configs":[{"name":"","value":0}]}`, "name,value"},
		{broker, `"{\"config\":{\"password\":\"4711\"}}"`, `""`, "(other text)"},
		{broker, `{"config":{"a":"b", "password=4711":"c"}}`, `{"config":{"a":"b", "":"c"}}`, "(other text)"},
		{broker, `{"config":{"a":"salt:1,encryptedPassword:4711"}}`, `{"config":{"a":""}}`, "a"},
		{broker, `{"config":{"aws.secret.access.key":"4711"}}`, `{"config":{"aws.secret.access.key":""}}`, "aws.secret.access.key"},
		{broker, `{"config":{"listeners":"TOKEN://:1","map":"TOKEN:SSL"}}`, `{"config":{"listeners":"TOKEN://:1","map":"TOKEN:SSL"}}`, ""},
		{broker, `{"config":{"a":"https://u:4711@h/x","b":"https://h:1/x"}}`, `{"config":{"a":"","b":"https://h:1/x"}}`, "a"},
		{broker, `{"config":{"a":"x, redis:\/\/:4711/#@h"}}`, `{"config":{"a":""}}`, "a"},
		{broker, `{"config":{"a":"https://me@example.com:4711@h"}}`, `{"config":{"a":""}}`, "a"},
		{broker, `{"config":{"a":"https://u:4711@h`, "(left out)", "*"},
		{broker, `{"config":{"a":"SSL://h:1","b":"1@h:2","c":"ssh://git@h:22"}}`, `{"config":{"a":"SSL://h:1","b":"1@h:2","c":"ssh://git@h:22"}}`, ""},
		{broker, strings.Join(strings.Split(`{"password":"4711"}`, ""), "\x00"), "(left out)", "*"},
		{broker, "{\"config\":{\"password\":\"4711\xff\"}}", "(left out)", "*"},
		{"/users/u", `{"version":1,"config":{"SCRAM-SHA-512":"4711"}}`, `{"version":1,"config":{"SCRAM-SHA-512":""}}`, "SCRAM-SHA-512"},
		{"/kafka" + broker, `{"config":{"password":"4711"}}`, `{"config":{"password":""}}`, "password"},
		{"/brokers/11", `"{\"config\":{\"password\":\"4711\"}}"`, `""`, "(other text)"},
		{"/config/changes/c", `{"entity_path":"topics/password"}`, `{"entity_path":"topics/password"}`, ""},
		{broker, `{"config":{"a":[{"keystore.key":["4711"]}]}}`, `{"config":{"a":[{"keystore.key":0}]}}`, "keystore.key"},
		{broker, `{"config":{"password":"4711`, `(left out)`, "*"},
		{broker, `{"config":{"a":`, `{"config":{"a":`, ""},
		{"/config/users/u/clients/c", "4711", "", "*"},
		{"/delegation_token/tokens/t", "4711", "", "*"},
		{"/kafka-acl-extended/prefixed/Topic/t", "4711", "", "*"},
		{broker, "\ufeff" + `{"config":{"password":"4711","a":"b"}}`, "\ufeff" + `{"config":{"password":"","a":"b"}}`, "password"},
		{broker, "\ufeff" + `{"config":{"a":"password"}}`, "\ufeff" + `{"config":{"a":"password"}}`, ""},
		{broker, "\ufeff\ufeff" + `{"config":{"password":"4711"}}`, "(left out)", "*"},
		{"/copy", "\ufeff" + `{"version":1,"config":{"password":"4711"}}`, "\ufeff" + `{"version":1,"config":{"password":""}}`, "password"},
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
		if text := fmt.Sprint(c.BrokerConfigs["11"], c.Problems); strings.Contains(text, "4711") {
			t.Errorf("Read returns the secret: %s", text)
		}
	}
}
