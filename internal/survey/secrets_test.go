package survey_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/survey"
	"github.com/zkcontroller/zkcontroller/internal/survey/surveytest"
)

func TestRedact(t *testing.T) {
	const broker = "/config/brokers/11"
	for _, tc := range []struct{ path, data, want, keys string }{
		{broker, `{"config": {"ssl.key.password" : "4711" , "a":"password"}}`, `{"config": {"ssl.key.password" : "" , "a":"password"}}`, "ssl.key.password"},
		{broker, `{"config":{"x.jaas.config":"a\"4711","x.jaas.config":"4711"}}`, `{"config":{"x.jaas.config":"","x.jaas.config":""}}`, "x.jaas.config"},
		{broker, `{"config":{"pass\u0077ord":"4711"}}`, `{"config":{"pass\u0077ord":""}}`, "password"},
		{broker, `{"n":1e999,"config":{"Secret": 4711 }}`, `{"n":1e999,"config":{"Secret": 0 }}`, "Secret"},
		{broker, `{"config":{"a":[{"keystore.key":["4711"]}]}}`, `{"config":{"a":[{"keystore.key":0}]}}`, "keystore.key"},
		{broker, `{"config":{"password":"4711`, `(left out)`, "*"},
		{broker, `{"config":{"a":`, `{"config":{"a":`, ""},
		{"/config/users/u/clients/c", "4711", "", "*"},
		{"/delegation_token/tokens/t", "4711", "", "*"},
		{"/kafka-acl-extended/prefixed/Topic/t", "4711", "", "*"},
		{"/consumers/x", `{"secret":"a"}`, `{"secret":"a"}`, ""},
	} {
		data := []byte(tc.data)
		clean, keys := survey.Redact(tc.path, data)
		equal(t, tc.data, []string{string(clean), strings.Join(keys, ","), string(data)}, []string{tc.want, tc.keys, tc.data})

		b := surveytest.Healthy()
		b.Set(tc.path, data)
		c := read(t, b)
		if text := fmt.Sprint(c.BrokerConfigs["11"], c.Problems); strings.Contains(text, "4711") {
			t.Errorf("Read returns the secret: %s", text)
		}
	}
}
