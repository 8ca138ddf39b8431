package spelling

import "testing"

func TestDistance(t *testing.T) {
	for _, c := range []struct {
		a, b string
		want int
	}{{"", "", 0}, {"auth", "auth", 0}, {"auth", "aut", 1}, {"auth", "outh", 1}, {"auth", "auht", 2}, {"auth", "xauthx", 2}, {"", "ab", 2}, {"auth", "a", 3}, {"auth", "listeners", 3}} {
		if there, back := Distance(c.a, c.b), Distance(c.b, c.a); there != c.want || back != c.want {
			t.Errorf("%q and %q: %d and %d, want %d", c.a, c.b, there, back, c.want)
		}
	}
}
