package compat

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// wrapperSources returns the text of the files below wrappers/ that match a pattern.
func wrapperSources(t *testing.T, pattern string) (sources []string) {
	t.Helper()
	dir, err := root()
	must(t, err)
	paths, err := filepath.Glob(filepath.Join(dir, "wrappers", pattern))
	must(t, err)
	for _, path := range paths {
		text, err := os.ReadFile(path)
		must(t, err)
		sources = append(sources, string(text))
	}
	return sources
}

// wrapperSettings returns what an expression finds in those files.
func wrapperSettings(t *testing.T, pattern, expression string) (facts []string) {
	t.Helper()
	for _, match := range regexp.MustCompile(expression).FindAllString(strings.Join(wrapperSources(t, pattern), "\n"), -1) {
		facts = append(facts, strings.Join(strings.Fields(match), " "))
	}
	return facts
}

func TestPythonInterface(t *testing.T) {
	t.Parallel()
	facts := listPython(strings.Join(wrapperSources(t, "python/src/zkcontroller/*.py"), "\n"))
	facts = append(facts, wrapperSettings(t, "python/pyproject.toml", `(?m)^name = .*|^\[project\.(scripts|entry-points.*)\]\n\w+`)...)
	checkFacts(t, "python", facts)
}

func TestJavaInterface(t *testing.T) {
	t.Parallel()
	const sources = "java/src/main/java/io/github/zkcontroller/*.java"
	facts := wrapperSettings(t, "java/build.sh", `(?m)^group=.*|^artifact \S+`)
	facts = append(facts, wrapperSettings(t, sources, `"spring\.[\w.-]+"`)...) // the system property that is set for Spring
	for _, source := range wrapperSources(t, sources) {
		facts = append(facts, listJava(source)...)
	}
	checkFacts(t, "java", facts)
}

func TestWhichChangesBreakAWrapper(t *testing.T) {
	t.Parallel()
	const python = `__all__ = ["Cluster", "Event"]
class Event(NamedTuple):
    time: str

class Cluster:
    def __init__(self, *topics: str, settings: Mapping[str, object] | None = None) -> None:
        self.zookeeper: str = ""
        self._admin: str = ""

    def wait(
        self, topic: str, broker: int = 1, *, timeout: float = 30
    ) -> int:
        pass

def configure(config, parser):
    config.addinivalue_line("markers", "kafka(*topics, brokers=3): a cluster")
    parser.addoption("--kafka-log")

@pytest.fixture
def kafka(request):
`
	const class = `package p;
public final class Cluster implements AutoCloseable {
  public static Cluster start(String... flags) {}
  public Map<?, ?> fault(String op, Map<String, ?> fields) {}
  private void call() {}
}`
	const annotation = `package p;
@Inherited
@Target({ElementType.TYPE, ElementType.METHOD})
public @interface KafkaCluster {
  int brokers() default 3;
}`
	for _, c := range []struct {
		source, from, to string
		breaks           bool
	}{
		{python, "= 1, *", "= 1, more: int = 0, *", false},
		{python, "= 30", "= 30, more: int = 0", false},
		{python, "= 1, *,", "= 1,", false},
		{python, "*topics: str", "*names: str", false},
		{python, "_admin", "_address", false},
		{python, `, "Event"`, "", true},
		{python, "time: str", "time: str\n    more: str", true},
		{python, "self.zookeeper", "self.zk", true},
		{python, "topic: str", "name: str", true},
		{python, "topic: str,", "topic: str, more: int = 0,", true},
		{python, "broker: int = 1, *", "*, broker: int = 1", true},
		{python, "= 30", "= 30, more: int", true},
		{python, "= 30", "= 30 * 2", true},
		{python, "-> int", "-> int | None", true},
		{python, "    def wait", "    @property\n    def wait", true},
		{python, "brokers=3", "brokers=1", true},
		{python, "--kafka-log", "--log", true},
		{python, "fixture", `fixture(scope="module")`, true},
		{class, "String op", "String name", false},
		{class, "AutoCloseable", "Serializable, AutoCloseable", false},
		{class, "call", "send", false},
		{class, "package p", "package q", true},
		{class, "public final", "final", true},
		{class, " implements AutoCloseable", "", true},
		{class, "static ", "", true},
		{class, "String...", "String[]", true},
		{class, "Map<String, ?>", "Map<String, String>", true},
		{class, "fields)", "fields) throws IOException", true},
		{annotation, "3;", "3;\n  int more() default 0;", false},
		{annotation, "3;", "3;\n  int more();", true},
		{annotation, "3;", "1;", true},
		{annotation, "@Inherited\n", "", true},
		{annotation, ", ElementType.METHOD", "", true},
	} {
		list := listJava
		if c.source == python {
			list = listPython
		}
		if !strings.Contains(c.source, c.from) {
			t.Fatalf("the source lacks %q", c.from)
		}
		if lost := lostFacts(list(c.source), list(strings.Replace(c.source, c.from, c.to, 1))); (len(lost) > 0) != c.breaks {
			t.Errorf("%q to %q breaks callers: want %t, got %q", c.from, c.to, c.breaks, lost)
		}
	}
}
