package timeline

import (
	"errors"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/parse"
)

// Moment is a time as the user gave it. The zero value sets no limit.
type Moment struct {
	at      time.Time
	span    time.Duration // its precision: "until 03:12" includes that minute
	undated bool
}

// ParseMoment parses a date, a time of day, both, or a duration before now. The default zone is that of now.
func ParseMoment(text string, now time.Time) (Moment, error) {
	if text == "" {
		return Moment{}, nil
	}
	if ago, err := parse.Duration(text); err == nil && ago >= 0 {
		return Moment{at: now.Add(-ago)}, nil
	}
	if at, err := time.ParseInLocation(time.DateOnly, text, now.Location()); err == nil {
		return Moment{at: at, span: at.AddDate(0, 0, 1).Sub(at)}, nil
	}
	for _, date := range []string{"", time.DateOnly + "T", time.DateOnly + " "} {
		for clock, span := range map[string]time.Duration{"15:04": time.Minute, "15:04Z07:00": time.Minute, "15:04:05": time.Second, "15:04:05Z07:00": time.Second} {
			if at, err := time.ParseInLocation(date+clock, text, now.Location()); err == nil {
				if strings.Contains(text, ".") {
					span = time.Millisecond
				}
				return Moment{at, span, date == ""}, nil
			}
		}
	}
	return Moment{}, errors.New("give a time such as 03:12, 03:12:07.414 or 2026-01-05T03:12:07Z, a date, or an age such as 15m")
}

func (m Moment) dated() bool { return !m.at.IsZero() && !m.undated }

// settle dates a time of day: the latest between the first and the last event, or else the nearest.
func (m *Moment) settle(first, last time.Time) {
	if !m.undated {
		return
	}
	year, month, day := last.In(m.at.Location()).Date()
	before := time.Date(year, month, day, m.at.Hour(), m.at.Minute(), m.at.Second(), m.at.Nanosecond(), m.at.Location())
	if before.After(last) {
		before = before.AddDate(0, 0, -1)
	}
	m.at, m.undated = before, false
	if after := before.AddDate(0, 0, 1); after.Sub(last) < first.Sub(before) {
		m.at = after
	}
}
