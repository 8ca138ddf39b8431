package principal

import "testing"

func TestL037Rules(t *testing.T) {
	const subject = "CN=Ann,OU=a/b"
	for text, want := range map[string]string{
		`DEFAULT,RULE:.+/x/`:                 subject,
		`RULE:^CN=([^,]*),.*$/$1/L,DEFAULT`:  "ann",
		` RULE:CN=Ann/x/ , DEFAULT `:         subject,
		`RULE:CN=Ann|b/x/`:                   "",
		`RULE:^CN=(.*?),OU=(.*?)$/$1_$2/U`:   "ANN_A/B",
		`RULE:CN=(\w+),OU=a\/b/$10\/\$1,$2/`: "Ann0/$1,$2",
		`RULE:[Cc][Nn]=(?<n>\w+).*/${n}/`:    "Ann",
		`RULE:(.*)/$1/L`:                     "cn=ann,ou=a/b",
		`RULE:.*/x/`:                         "xx",
		`RULE:^.*$/x/`:                       "x",
	} {
		rules, err := ParseRules(text)
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		if got, ok := rules.Name(subject); got != want || ok != (want != "") {
			t.Errorf("%s: got %q, %t, want %q", text, got, ok, want)
		}
	}
}

func TestInvalidRules(t *testing.T) {
	for _, text := range []string{"", "default", "DEFAULT/L", "RULE:a/b", "RULE:a/b/X", "RULE:(?=a)/b/", `RULE:(a)\1/b/`,
		"RULE:a/$/", "RULE:a/${n}/", "RULE:[a-z&&[^b]]/x/"} {
		if _, err := ParseRules(text); err == nil {
			t.Errorf("%q was accepted", text)
		}
	}
}
