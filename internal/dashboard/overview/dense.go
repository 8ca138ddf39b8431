package overview

import (
	"image"
	"image/color"
	"math"
)

// DenseSide is the width and height of a partition in the dense map, in pixels.
const DenseSide = 4

// denseColours suit light and dark pages. Orange is faint, so that a few red marks stand out among a thousand.
var denseColours = color.Palette{color.Transparent, color.NRGBA{0x3f, 0xa0, 0x83, 0x58}, color.NRGBA{0x4c, 0x8d, 0xe8, 0xff},
	color.NRGBA{0xd9, 0x9a, 0x10, 0x98}, color.NRGBA{0xf0, 0x1e, 0x32, 0xff}}

// denseShapes draw each condition in three rows of three pixels: a dot, a plus, a frame or a block.
var denseShapes = [conditions]struct {
	colour uint8
	rows   [3]uint8
}{
	Well:            {1, [3]uint8{0b110, 0b110, 0b000}},
	Deleting:        {2, [3]uint8{0b010, 0b111, 0b010}},
	Moving:          {2, [3]uint8{0b010, 0b111, 0b010}},
	UnderReplicated: {3, [3]uint8{0b111, 0b101, 0b111}},
	UnderMinISR:     {4, [3]uint8{0b111, 0b111, 0b111}},
	Unreadable:      {4, [3]uint8{0b111, 0b111, 0b111}},
	Leaderless:      {4, [3]uint8{0b111, 0b111, 0b111}},
}

// DenseSize returns the columns and rows of the dense map of n partitions.
func DenseSize(n int) (columns, rows int) {
	columns = min(max(int(math.Sqrt(5*float64(n))), 50), 300)
	return columns, max((n+columns-1)/columns, 1)
}

// Dense draws one small square for each partition, row by row.
func Dense(each []Condition) image.Image {
	columns, rows := DenseSize(len(each))
	picture := image.NewPaletted(image.Rect(0, 0, columns*DenseSide, rows*DenseSide), denseColours)
	for i, c := range each {
		shape, corner := denseShapes[c], picture.PixOffset(i%columns*DenseSide, i/columns*DenseSide)
		for y, bits := range shape.rows {
			for x := range 3 {
				picture.Pix[corner+y*picture.Stride+x] = shape.colour * (bits >> (2 - x) & 1)
			}
		}
	}
	return picture
}
