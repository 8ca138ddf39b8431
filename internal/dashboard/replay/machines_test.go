package replay

import (
	"image"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/statemachine"
)

func TestArrowsAreTheLegalTransitions(t *testing.T) {
	var legal, drawn []string
	for line := range strings.Lines(statemachine.Matrix()) {
		if f := strings.Fields(line); len(f) == 3 && f[2] != "refused" {
			legal = append(legal, f[0]+" "+f[1])
		}
	}
	for _, a := range slices.Concat(partitionMachine.Arrows, replicaMachine.Arrows) {
		drawn = append(drawn, a.From+" "+a.To)
	}
	slices.Sort(legal)
	slices.Sort(drawn)
	if !slices.Equal(drawn, legal) || len(partitionMachine.Arrows) != 8 || len(replicaMachine.Arrows) != 14 {
		t.Errorf("the drawing has\n%q\nand the tables have\n%q", drawn, legal)
	}
}

// ends returns the first and the last point of an SVG path.
func ends(t *testing.T, path string) (first, last image.Point) {
	for _, command := range regexp.MustCompile(`[A-Za-z][^A-Za-z]*`).FindAllString(path, -1) {
		var n []int
		for _, number := range regexp.MustCompile(`-?\d+`).FindAllString(command, -1) {
			value, _ := strconv.Atoi(number)
			n = append(n, value)
		}
		switch command[0] {
		case 'M':
			first = image.Pt(n[0], n[1])
			last = first
		case 'L':
			last = image.Pt(n[0], n[1])
		case 'H':
			last.X = n[0]
		case 'V':
			last.Y = n[0]
		case 'c', 'q':
			last = last.Add(image.Pt(n[len(n)-2], n[len(n)-1]))
		default:
			t.Fatalf("%s has the unknown command %c", path, command[0])
		}
	}
	return first, last
}

func TestArrowsRunBetweenTheirBoxes(t *testing.T) {
	for _, m := range []Machine{partitionMachine, replicaMachine} {
		touched := func(p image.Point) string {
			for _, b := range m.Boxes {
				if box := image.Rect(b.X, b.Y, b.X+100, b.Y+38); p.In(box.Inset(-4)) && !p.In(box.Inset(2)) {
					return b.State
				}
			}
			return "nothing"
		}
		for _, a := range m.Arrows {
			if first, last := ends(t, a.Path); touched(first) != a.From || touched(last) != a.To {
				t.Errorf("the arrow for %s -> %s runs from %s to %s", a.From, a.To, touched(first), touched(last))
			}
		}
	}
}
