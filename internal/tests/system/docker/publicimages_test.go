package docker

import (
	"fmt"
	"os"
	"regexp"
	"sync"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/manual"
)

func pullIfMissing(image string) error {
	if _, err := output("docker", "image", "inspect", image); err == nil {
		return nil
	}
	if _, err := output("docker", "pull", "--quiet", image); err != nil {
		return fmt.Errorf("cannot pull %s: %w", image, err)
	}
	return nil
}

var findZooKeeperImage = sync.OnceValues(func() (string, error) {
	if image := os.Getenv("ZOOKEEPER_IMAGE"); image != "" {
		return image, pullIfMissing(image)
	}
	return output("bash", "scripts/images.sh", "--no-build")
})

var reportZooKeeperImage sync.Once

// zooKeeperImage requires an image of Apache ZooKeeper: ZOOKEEPER_IMAGE, the public one, or an
// existing stand-in, in this order.
func zooKeeperImage(t *testing.T) string {
	t.Helper()
	requireDocker(t, "bash")
	image, err := findZooKeeperImage()
	requireAvailable(t, err)
	reportZooKeeperImage.Do(func() { reportImage(t, "ZooKeeper", image) })
	return image
}

// goImage requires an image for the Dockerfile's build stage: GO_IMAGE, the public one, or a
// stand-in that lasts until the test ends, in this order.
func goImage(t *testing.T) string {
	t.Helper()
	if image := os.Getenv("GO_IMAGE"); image != "" {
		requireAvailable(t, pullIfMissing(image))
		reportImage(t, "Go", image)
		return image
	}
	public := regexp.MustCompile(`ARG GO_IMAGE=(\S+)`).FindStringSubmatch(manual.Read(t, "Dockerfile"))[1]
	pullErr := pullIfMissing(public)
	if pullErr == nil {
		reportImage(t, "Go", public)
		return public
	}
	standIn := testImage + "-go"
	t.Cleanup(func() {
		_, _ = output("docker", "image", "prune", "--force", "--filter", "label=stand-in="+standIn) // the build stage
		removeImage(standIn)
	})
	if _, err := output("bash", "scripts/go-image.sh", standIn); err != nil {
		requireAvailable(t, fmt.Errorf("%w\n%w", pullErr, err))
	}
	reportImage(t, "Go", "a stand-in made from this machine's Go, since "+public+" cannot be pulled")
	return standIn
}

// reportImage prints which image the tests use, or leaves that to scripts/test-containers.sh.
func reportImage(t *testing.T, subject, image string) {
	t.Helper()
	out := os.Stdout
	if path := os.Getenv("TEST_IMAGE_LOG"); path != "" {
		file, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND, 0)
		check(t, err)
		defer file.Close()
		out = file
	}
	_, err := fmt.Fprintf(out, "%s image: %s\n", subject, image)
	check(t, err)
}
