package browser

import (
	"bytes"
	"cmp"
	"flag"
	"image"
	"image/color"
	"image/draw"
	"image/png"
	"maps"
	"os"
	"slices"
	"testing"

	"github.com/chromedp/chromedp"
)

var rewrite = flag.Bool("rewrite", false, "write docs/drawing.png")

const (
	pictureFile  = "docs/drawing.png"
	pictureWidth = 1200
	pictureBytes = 150_000
)

// TestPictureOfTheReadme takes the picture of a reassignment, at the step in which the old replica goes offline.
func TestPictureOfTheReadme(t *testing.T) {
	t.Parallel()
	dev := startDev(t)
	dev.createTopic("orders", "1:2,2:3,3:1")
	p := open(t, dev.host, "/")
	dev.write("/admin/reassign_partitions", moveOrders)
	p.untilStep("removes its note")
	p.stepTo("OnlineReplica to OfflineReplica")
	p.until(`!document.querySelector("[data-changed]") && !document.getElementById("toast").textContent`)
	p.resize(pictureWidth, eval[int64](p, `Math.ceil(document.getElementById("replay").getBoundingClientRect().bottom + scrollY) + 10`))
	picture := withPalette(t, must(p, chromedp.CaptureScreenshot()))
	keepPicture(t, "small", picture)
	checkPicture(t, "the new picture", picture)
	if *rewrite && !t.Failed() {
		if err := os.WriteFile(pictureFile, picture, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	kept, err := os.ReadFile(pictureFile)
	if err != nil {
		t.Fatalf("%v; run this test with -rewrite", err)
	}
	checkPicture(t, pictureFile, kept)
}

func checkPicture(t *testing.T, name string, picture []byte) {
	t.Helper()
	if c, err := png.DecodeConfig(bytes.NewReader(picture)); err != nil || c.Width != pictureWidth || len(picture) >= pictureBytes {
		t.Errorf("%s is %d px wide and has %d bytes (error: %v); want %d px and under %d bytes", name, c.Width, len(picture), err, pictureWidth, pictureBytes)
	}
}

// withPalette reduces a PNG to its 256 most frequent colours.
func withPalette(t *testing.T, picture []byte) []byte {
	t.Helper()
	full, err := png.Decode(bytes.NewReader(picture))
	if err != nil {
		t.Fatal(err)
	}
	bounds, counts := full.Bounds(), map[color.Color]int{}
	for y := range bounds.Dy() {
		for x := range bounds.Dx() {
			counts[full.At(x, y)]++
		}
	}
	colours := slices.SortedFunc(maps.Keys(counts), func(a, b color.Color) int { return cmp.Compare(counts[b], counts[a]) })
	small := image.NewPaletted(bounds, colours[:min(len(colours), 256)])
	draw.Draw(small, bounds, full, image.Point{}, draw.Src)
	var out bytes.Buffer
	if err := (&png.Encoder{CompressionLevel: png.BestCompression}).Encode(&out, small); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}
