package password

import "testing"

func TestOnlyTheSecretDecrypts(t *testing.T) {
	for plain, length := range map[string]int{"": 0, "exactly-16-bytes": 16, "p\u00e4ss\U0001F511": 6} {
		for _, e := range []Encoder{{Secret: "right"}, {Secret: "wrong"}, {Secret: "right", BadPadding: true}} {
			p, ok := Parse(e.Encode(plain))
			if !ok || !p.Plausible() || p.Length() != length {
				t.Fatalf("%q: parsed %+v, %v", plain, p, ok)
			}
			if fits, tried := p.Try("right"); !tried || fits != (e.Secret == "right" && !e.BadPadding) {
				t.Errorf("%q by %+v: fits %v, tried %v", plain, e, fits, tried)
			}
		}
	}
}
