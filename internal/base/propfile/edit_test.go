package propfile

import "testing"

func TestEdit(t *testing.T) {
	set := map[string]string{"a": "1", "new": " x\\y\né"}
	const added = "# why\nnew=\\ x\\\\y\\n\\u00e9\n"
	for _, c := range []struct{ name, in, want string }{
		{"comments and order", "# caf\xe9 \\\nz = 2\n\na : 0\n! old=1\n", "# caf\xe9 \\\nz = 2\n\na=1\n! old=1\n\n" + added},
		{"an equal value keeps its spelling", "  a : 1\n", "  a : 1\n\n" + added},
		{"continued lines", "old=1,\\\n  #2,\\\n  a=3\na=\\\n 0\nz=\\\\\n", "a=1\nz=\\\\\n\n" + added},
		{"repeated keys", "a=0\nold=1\no\\u006cd 2\na=2\n", "a=1\na=1\n\n" + added},
		{"no final line break", "a=1\nz=2\\", "a=1\nz=2\\\n\n" + added},
		{"CRLF", "a=0\r\nold=1\r\n", "a=1\r\n\r\n# why\r\nnew=\\ x\\\\y\\n\\u00e9\r\n"},
		{"CR", "a=1\rold=1\rz=2\\\r", "a=1\rz=2\\\r\n\n" + added},
		{"a ruler", "=====\na=1\n", "=====\na=1\n\n" + added},
	} {
		got := Edit([]byte(c.in), func(key string) bool { return key == "old" }, set, "why")
		keys, err := Parse(got)
		if string(got) != c.want || err != nil || keys["a"] != "1" || keys["new"] != set["new"] {
			t.Errorf("%s: got %q, read as %q (%v); want %q", c.name, got, keys, err, c.want)
		}
	}
}
