package parse

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
)

// addresses maps what a user types to HOST:PORT with the default port 9092, or to "" if it is refused.
var addresses = map[string]string{
	"kafka:1": "kafka:1", " kafka ": "kafka:9092", "19091": "127.0.0.1:19091", ":1": ":1", "0": "127.0.0.1:0",
	"10.0.0.1": "10.0.0.1:9092", "[::1]": "[::1]:9092", "[fe80::1%eth0]:1": "[fe80::1%eth0]:1",
	"PLAINTEXT://127.0.0.1:19091": "127.0.0.1:19091", "MY_LISTENER://kafka": "kafka:9092",
	"http://127.0.0.1:9097/": "127.0.0.1:9097", "https://a:1/topics/orders?x=1": "a:1",

	"": "", "::1": "", "a:": "", "a:b": "", "a:-1": "", "65536": "", "a:1/kafka": "", "a:1,b:2": "", "a b:1": "",
	"://a:1": "", "http://": "", "SSL://9092": "", "PLAINTEXT://a:1/x": "", "http://user@a:1": "", "[::1": "",
}

func TestAddress(t *testing.T) {
	for text, want := range addresses {
		if e, err := Address(text, 9092); (err != nil) != (want == "") || err == nil && e.String() != want {
			t.Errorf("%q: %v, %v; want %q", text, e, err, want)
		}
	}
}

func TestPlainAddress(t *testing.T) {
	for text, want := range map[string]string{"9097": "127.0.0.1:9097", "http://a:1/": "a:1", "a": "", "https://a:1": ""} {
		if got, err := PlainAddress(text); got != want || (err != nil) != (want == "") {
			t.Errorf("%q: %q, %v; want %q", text, got, err, want)
		}
	}
}

func TestZooKeeperServer(t *testing.T) {
	for text, want := range map[string]string{"zk": "zk:2181", "2182": "127.0.0.1:2182", "[::1]": "[::1]:2181", ":1": "", "zk:0": ""} {
		if e, err := ZooKeeperServer(text); (err != nil) != (want == "") || err == nil && e.String() != want {
			t.Errorf("%q: %v, %v; want %q", text, e, err, want)
		}
	}
}

func TestSchemeNeedsItsProtection(t *testing.T) {
	for scheme, needs := range map[string]struct{ tls, sasl bool }{
		"": {}, "PLAINTEXT": {}, "http": {}, "CLASSLESS": {}, "SASL_PLAINTEXT": {sasl: true}, "SASL_SSL": {true, true},
		"ssl": {tls: true}, "https": {tls: true}, "EXTERNAL_SSL": {tls: true}, "TLS-9093": {tls: true},
	} {
		e := Endpoint{Scheme: scheme}
		if e.Check(true, true) != nil || (e.Check(false, true) != nil) != needs.tls || (e.Check(true, false) != nil) != needs.sasl {
			t.Errorf("%q: want %+v", scheme, needs)
		}
	}
}

// sizes maps a text to its bytes, or to -1 if it is refused.
var sizes = map[string]int64{
	"0": 0, "4096": 4096, "7 B": 7, "10MB": 1e7, "10mb": 1e7, "256MiB": 256 << 20, " 1.5 GiB ": 3 << 29, ".5kB": 500,
	"976.6 KiB": 1000038, "9223372036854775807": 1<<63 - 1,

	"": -1, "MB": -1, ".": -1, "10M": -1, "-1": -1, "1.5": -1, "1.2.3MB": -1, "1e3": -1, "1,5MB": -1, "0.0001kB": -1,
	"9223372036854775808": -1, "8388608TiB": -1,
}

func TestSize(t *testing.T) {
	for text, want := range sizes {
		if got, err := Size(text); (err != nil) != (want < 0) || err == nil && got != want {
			t.Errorf("%q: %d, %v; want %d", text, got, err, want)
		}
	}
}

// durations maps a text to its duration, or to -1 if it is refused.
var durations = map[string]time.Duration{
	"0": 0, "3s": 3 * time.Second, "1h30m": 90 * time.Minute, "3 min": 3 * time.Minute, "3min": 3 * time.Minute,
	"0.4 s": 400 * time.Millisecond, " 5 ms ": 5 * time.Millisecond, "2.5 h": 150 * time.Minute, "2 h 5 min": 125 * time.Minute,

	"": -1, "30": -1, "s": -1, "1 5s": -1, "3 months": -1, "9999999h": -1,
}

func TestDuration(t *testing.T) {
	for text, want := range durations {
		if got, err := Duration(text); (err != nil) != (want < 0) || err == nil && got != want {
			t.Errorf("%q: %v, %v; want %v", text, got, err, want)
		}
	}
}

// FuzzParse checks that whatever is accepted is in range, and is accepted again as the program prints it.
func FuzzParse(f *testing.F) {
	for text := range addresses {
		f.Add(text)
	}
	for text := range sizes {
		f.Add(text)
	}
	for text := range durations {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if e, err := Address(text, 9092); err == nil {
			again, err := Address(e.String(), NoDefaultPort)
			if err != nil || again.Host != e.Host || again.Port != e.Port || strings.ContainsAny(e.Host, "/@, ") {
				t.Errorf("%q is %+v, and then %+v, %v", text, e, again, err)
			}
		}
		if n, err := Size(text); err == nil {
			if again, err := Size(strconv.FormatInt(n, 10)); err != nil || again != n {
				t.Errorf("%q is %d, and then %d, %v", text, n, again, err)
			}
			if rounded, err := Size(humanize.Bytes(n)); n < 1<<50 && (err != nil || max(rounded-n, n-rounded) > n/10) {
				t.Errorf("%d is printed as %s, which is %d, %v", n, humanize.Bytes(n), rounded, err)
			}
		}
		if d, err := Duration(text); err == nil {
			if again, err := Duration(d.String()); err != nil || again != d {
				t.Errorf("%q is %v, and then %v, %v", text, d, again, err)
			}
		}
	})
}
