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

var rewrite = flag.Bool("rewrite", false, "write docs/dashboard.png")

const (
	pictureFile  = "docs/dashboard.png"
	pictureWidth = 1200
	pictureBytes = 150_000
)

// TestPictureOfTheReadme takes the picture of a cluster under load, with a follower out of sync.
func TestPictureOfTheReadme(t *testing.T) {
	t.Parallel()
	dev := startDev(t, "--lag-time", "2s")
	dev.createTopic("orders", "1:2:3,2:3:1,3:1:2")
	p := newTab(t, dev.host)
	p.startLoad("orders")
	p.sees("records", func(s screen) bool { return s.row("orders-0").Cells[3].End > 50 })
	dev.fault("pause", 3)
	p.sees("broker 3 out of sync where it follows", func(s screen) bool {
		return s.row("orders-0").roles(1, 2, 3) == "leader isr out" && s.row("orders-1").roles(1, 2, 3) == "isr leader out" &&
			s.row("orders-2").roles(1, 2, 3) == "isr isr leader" && s.says("behind")
	})
	p.until(`document.getElementById("findings") && !document.querySelector("[data-changed]") && !document.getElementById("toast").textContent`)
	p.resize(pictureWidth, min(eval[int64](p, `Math.ceil(document.querySelector("main").getBoundingClientRect().bottom)`), 1000))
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
