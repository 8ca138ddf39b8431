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

var rewrite = flag.Bool("rewrite", false, "write the pictures in docs")

const (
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
	p.pictureForGuide("docs/drawing.png", "body", "#replay")
}

// pictureForGuide takes the picture from one element down to another. With -rewrite it replaces the file.
func (p *tab) pictureForGuide(file, first, last string) {
	t := p.t.(*testing.T)
	t.Helper()
	const margin = 10
	p.until(`!document.querySelector("[data-changed]") && !document.getElementById("toast").textContent`)
	edge := func(selector, side string) int64 {
		return eval[int64](p, `Math.ceil(document.querySelector(%s).getBoundingClientRect()[%s] + scrollY)`, selector, side)
	}
	top := max(edge(first, "top")-margin, 0)
	p.resize(pictureWidth, edge(last, "bottom")+margin-top)
	eval[any](p, "scrollTo(0, %s)", top)
	picture := withPalette(t, must(p, chromedp.CaptureScreenshot()))
	keepPicture(t, "small", picture)
	checkPicture(t, "the new picture", picture)
	if *rewrite && !t.Failed() {
		if err := os.WriteFile(file, picture, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	kept, err := os.ReadFile(file)
	if err != nil {
		t.Fatalf("%v; run this test with -rewrite", err)
	}
	checkPicture(t, file, kept)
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
