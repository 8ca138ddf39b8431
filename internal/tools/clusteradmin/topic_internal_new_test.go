package clusteradmin

import (
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
)

func TestNumbersOfTheBrokers(t *testing.T) {
	file := func(value string) brokerSettings { return brokerSettings{"k": {Value: value}} }
	unset := brokerSettings{"k": {Value: "50", Source: brokermeta.FromDefault}}
	run := brokerSettings{"k": unset["k"], configkeys.GuardLostDisks: {Value: "true"}}
	for name, c := range map[string]struct {
		brokers []brokerSettings
		want    []int
	}{
		"none answers":                 {[]brokerSettings{nil, {}}, nil},
		"only the second answers":      {[]brokerSettings{nil, file("3")}, []int{3}},
		"none sets the key":            {[]brokerSettings{unset, unset}, []int{50}},
		"under a dedicated controller": {[]brokerSettings{run, file("3"), file("3")}, []int{3}},
		"only one sets the key":        {[]brokerSettings{unset, file("4"), unset}, []int{4, 50}},
		"they differ":                  {[]brokerSettings{file("4"), file("3")}, []int{3, 4}},
	} {
		if got := numbersOf(c.brokers, "k"); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
