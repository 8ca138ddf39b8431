package zkmeta

import (
	"errors"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// FuzzUnquoted checks that the decoder refuses a configuration exactly if this package finds an unquoted value in it.
func FuzzUnquoted(f *testing.F) {
	for _, seed := range []string{
		`{"version":1,"config":{"retention.ms":1,"a":"b"}}`, `{"config":{"a":null,"a":"b"}}`, "\ufeff" + `{"config":{"":[1]}} x`,
		`{"config":{"ssl.key.password":1}}`, `{"Config":{"a":1}}`, `{"config":null}`, `{"a":1}`, `{"config":{"a":1},"config":{}}`, `[]`, ``,
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		const p = zkpaths.ConfigTopics + "/t"
		_, err := zkpaths.DecodeConfig(p, data)
		bad, _ := errors.AsType[*zkpaths.PayloadError](err)
		refused := bad != nil && strings.HasSuffix(bad.Reason, "is not a string")
		u := decodeUnquoted(p, data, zkpaths.Stat{})
		if refused != (u != nil) || refused != HasUnquoted(data) {
			t.Fatalf("DecodeConfig says %v, HasUnquoted %t, and decodeUnquoted %+v", err, HasUnquoted(data), u)
		}
		if u != nil && !u.Secret && len(u.Strings)+len(u.Unquoted) != len(rawSettings(data)) {
			t.Errorf("%+v lacks some settings", u)
		}
	})
}
