package timeline

import "testing"

func TestISRChangesDoNotDisplaceAFault(t *testing.T) {
	r := NewRing()
	r.maxEvents = 10
	r.Note(FaultEvent, "broker 2 killed", 2)
	for range 100 {
		r.Add(Event{Name: ISRChangeEvent})
	}
	if page, _ := r.After(0, 1); page[0].Event().Because != "broker 2 killed" || page[0].Election() {
		t.Errorf("the oldest event is %+v", page[0])
	}
}
