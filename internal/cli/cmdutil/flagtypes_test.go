package cmdutil

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

func TestFlagTypes(t *testing.T) {
	for _, tc := range []struct{ arg, flag, want string }{ // "" means that it is refused
		{"--size=10MB", "size", "10000000"}, {"--size=-1", "size", "-1"}, {"--size=0x10", "size", ""},
		{"--size=10MB/s", "size", ""}, {"--size=", "size", ""}, {"--bytes=1KiB", "size", "1024"},
		{"--rate=8 MiB/s", "rate", "8388608"}, {"--rate=5", "rate", "5"}, {"--rate=/s", "rate", ""},
		{"--id=-1", "id", "-1"}, {"--id=32767", "id", "32767"}, {"--id=32768", "id", ""},
		{"--ports=0,010", "ports", "0,10"}, {"--ports=1,", "ports", ""},
		{"--for=3 min", "for", "3m0s"}, {"--for=3", "for", ""},
		{"--listen=9097", "listen", "127.0.0.1:9097"}, {"--listen=https://a:1", "listen", ""},
		{"--listen=", "listen", "default:1"}, {"--listen=localhost:", "listen", "localhost:0"}, {"--listen=:", "listen", ""},
	} {
		f := pflag.NewFlagSet("", pflag.ContinueOnError)
		SizeFlag(f, "size", 0, "")
		flagAlias(f, "bytes", "size")
		RateFlag(f, "rate", 0, "")
		NumberFlag[int16](f, "id", 0, "")
		NumbersVar(f, new([]int), "ports", "")
		DurationFlag(f, "for", 0, "")
		ListenVar(f, new(string), "listen", "default:1", "")
		err := f.Parse([]string{tc.arg})
		if got := f.Lookup(tc.flag); (err != nil) != (tc.want == "") || err == nil && (got.Value.String() != tc.want || !got.Changed) {
			t.Errorf("%s: %v, %v; want %q", tc.arg, got.Value, err, tc.want)
		}
	}
}

func TestArgumentFor(t *testing.T) {
	for _, tc := range []struct {
		args []string
		want string
	}{
		{nil, ""}, {[]string{"a"}, "a"}, {[]string{"-"}, "-"}, {[]string{"--file", "a"}, "a"}, {[]string{""}, "PLAN is empty"},
		{[]string{"a", "b"}, "give only one PLAN"}, {[]string{"a", "--file", "b"}, "give only one PLAN"},
	} {
		cmd := &cobra.Command{}
		file := cmd.Flags().String("file", "", "")
		ArgumentFor(cmd, "file", "PLAN")
		if err := cmd.ParseFlags(tc.args); err != nil {
			t.Fatal(err)
		}
		if err := cmd.ValidateArgs(cmd.Flags().Args()); err != nil {
			*file = err.Error()
		}
		if *file != tc.want {
			t.Errorf("%q: %q, want %q", tc.args, *file, tc.want)
		}
	}
}

func TestAdminAddress(t *testing.T) {
	for text, want := range map[string]string{
		"http://127.0.0.1:9097/": "127.0.0.1:9097", "9097": "127.0.0.1:9097", "https://a:1": "give --command-config", "a": "give HOST:PORT",
	} {
		got, err := AdminAddress(text, AdminPortTransport{})
		if got != want && (ExitCode(err) != 2 || !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: %q, %v; want %s", text, got, err, want)
		}
	}
}
