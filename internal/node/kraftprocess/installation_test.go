//go:build unix

package kraftprocess

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const jars39 = "kafka_2.13-3.9.1.jar kafka-clients-3.9.1.jar kafka-metadata-3.9.1.jar zookeeper-3.8.4.jar slf4j-reload4j-1.7.36.jar"

func folderWith(t *testing.T, sub, names string) string {
	dir := t.TempDir()
	must(t, os.MkdirAll(filepath.Join(dir, sub), 0o700))
	for name := range strings.FieldsSeq(names) {
		must(t, os.WriteFile(filepath.Join(dir, sub, name), nil, 0o600))
	}
	return dir
}

func TestFind(t *testing.T) {
	home := fakeJava(t, "")
	wrapper := fakeJava(t, `echo '    java.home = `+home+`'; echo 'openjdk version "11.0.2" 2019-01-15' >&2`)
	t.Setenv("JAVA_HOME", "")
	t.Setenv("PATH", wrapper+"/bin")
	for _, sub := range []string{"", "libs"} {
		dir := folderWith(t, sub, jars39)
		got, err := Find(t.Context(), dir)
		if want := (Installation{home + "/bin/java", 11, filepath.Join(dir, sub), "3.9.1"}); got != want {
			t.Errorf("got %+v, %v; want %+v", got, err, want)
		}
	}
}

func TestFindRefuses(t *testing.T) {
	for want, dir := range map[string]string{
		"no such file":                t.TempDir() + "/missing",
		"has no kafka_*.jar":          t.TempDir(),
		"holds Kafka 4.0.0":           folderWith(t, "libs", "kafka_2.13-4.0.0.jar"),
		"mixes Kafka 3.8.1 and 3.9.1": folderWith(t, "", jars39+" kafka_2.13-3.8.1.jar"),
		"has no slf4j":                folderWith(t, "", strings.Replace(jars39, "reload4j", "api", 1)),
		"class path":                  folderWith(t, "a:b", jars39) + "/a:b",
	} {
		_, err := Find(t.Context(), dir)
		wantError(t, err, ErrKafka, want)
	}
	t.Setenv("PATH", t.TempDir())
	for want, home := range map[string]string{
		"PATH has no java": "",
		"has no bin/java":  t.TempDir(),
		"is Java 8":        fakeJava(t, `echo 'java version "1.8.0_392"'`),
		"(no runtime)":     fakeJava(t, "echo no runtime; exit 1"),
	} {
		t.Setenv("JAVA_HOME", home)
		_, err := Find(t.Context(), folderWith(t, "", jars39))
		wantError(t, err, ErrJava, want)
	}
}
