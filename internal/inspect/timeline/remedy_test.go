package timeline

import (
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
)

func TestCommandsOfARemedyAskForTheirCluster(t *testing.T) {
	for remedy, want := range map[string]string{
		"run zkcontroller zk delete /migration before that":                                    "run zkcontroller zk delete /migration --zookeeper HOST:PORT before that",
		"run zkcontroller elect unclean --partition a.b-0; or wait":                            "run zkcontroller elect unclean --partition a.b-0 --bootstrap-server HOST:PORT; or wait",
		"then run zkcontroller elect unclean --partition orders-0 --first":                     "then run zkcontroller elect unclean --partition orders-0 --first --bootstrap-server HOST:PORT",
		"run zkcontroller elect unclean --partition t-0 --bootstrap-server HOST:PORT; or wait": "run zkcontroller elect unclean --partition t-0 --bootstrap-server HOST:PORT; or wait",
		"start broker 3": "start broker 3",
	} {
		if got := ProblemText(problem.Problem{Remedy: remedy}); !strings.HasSuffix(got, "Remedy: "+want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
