package adminport

import (
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

// parseQuery passes each parameter to set, which reports whether its value is valid. parameters says
// what each one takes.
func parseQuery(raw string, parameters map[string]string, set func(name, value string) bool) error {
	values, err := url.ParseQuery(raw)
	if err != nil {
		return refuse(http.StatusBadRequest, "the query cannot be read: %v", err)
	}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		takes, known := parameters[name]
		switch {
		case !known:
			return refuse(http.StatusBadRequest, "unknown parameter %q; give %s", name, strings.Join(slices.Sorted(maps.Keys(parameters)), ", "))
		case len(values[name]) > 1:
			return refuse(http.StatusBadRequest, "%s is given more than once", name)
		case !set(name, values.Get(name)):
			return refuse(http.StatusBadRequest, "%s %q: give %s", name, values.Get(name), takes)
		}
	}
	return nil
}

const timeoutTakes = "a whole number of milliseconds that is not negative"

func parseTimeout(value string) (time.Duration, bool) {
	ms, err := strconv.ParseUint(value, 10, 40) // more bits would overflow a Duration
	return time.Duration(ms) * time.Millisecond, err == nil
}
