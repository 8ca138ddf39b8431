package dashboard

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/dashboard/overview"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// The size of a chart's view box.
const chartWidth, chartHeight = 480, 100

// hoursChart counts ISR changes in each of the last 24 hours.
type hoursChart struct {
	Bars              []hourBar
	LastHour, LastDay int
	Most              int
}

type hourBar struct{ X, Y, Height, Count, Ago int }

func newHoursChart(changes []time.Time, end time.Time) *hoursChart {
	var hours [24]int
	c := &hoursChart{}
	for _, at := range changes {
		if ago := max(int(end.Sub(at)/time.Hour), 0); ago < len(hours) {
			hours[ago]++
			c.LastDay++
		}
	}
	c.LastHour, c.Most = hours[0], slices.Max(hours[:])
	for ago, n := range hours {
		height := 1 + n*(chartHeight-1)/max(c.Most, 4)
		c.Bars = append(c.Bars, hourBar{chartWidth - (ago+1)*chartWidth/len(hours), chartHeight - height, height, n, ago})
	}
	return c
}

// logChart shows the log end offsets of a partition's replicas and its high watermark over the last minutes.
type logChart struct {
	From, To      time.Time
	Low, High     int64
	Replicas      []logLine
	HighWatermark logLine
}

type logLine struct {
	Broker kafka.BrokerID
	Style  int
	Offset int64 // the latest
	Points string
}

// newLogChart returns nil if the partition has no logs in this process.
func newLogChart(trace []point, latest overview.Logs, now time.Time) *logChart {
	if len(latest) == 0 {
		return nil
	}
	if len(trace) == 0 {
		trace = []point{{now.Add(-time.Minute), latest}}
	}
	trace = append(slices.Clip(trace), point{now, latest})
	c := &logChart{From: trace[0].at, To: now, Low: math.MaxInt64}
	for _, p := range trace {
		for _, log := range p.logs {
			c.Low, c.High = min(c.Low, log.End, log.HighWatermark), max(c.High, log.End)
		}
	}
	const styles = 4
	for i, id := range slices.Sorted(maps.Keys(latest)) {
		l := c.line(trace, func(logs overview.Logs) (int64, bool) { log, ok := logs[id]; return log.End, ok })
		l.Broker, l.Style = id, i%styles
		c.Replicas = append(c.Replicas, l)
	}
	c.HighWatermark = c.line(trace, func(logs overview.Logs) (offset int64, ok bool) {
		for _, log := range logs {
			offset = max(offset, log.HighWatermark) // the leader's
		}
		return offset, true
	})
	return c
}

func (c *logChart) line(trace []point, offsetOf func(overview.Logs) (int64, bool)) (l logLine) {
	var points []byte
	for _, p := range trace {
		if offset, ok := offsetOf(p.logs); ok {
			x := chartWidth * float64(p.at.Sub(c.From)) / float64(max(c.To.Sub(c.From), 1))
			y := chartHeight - chartHeight*float64(offset-c.Low)/float64(max(c.High-c.Low, 1))
			points, l.Offset = fmt.Appendf(points, "%.1f,%.1f ", x, y), offset
		}
	}
	l.Points = string(points)
	return l
}
