package zkmeta

import "encoding/json"

// HasObservers reports whether Confluent Platform keeps some replicas of the topic
// outside the ISR by design. The ISR then does not show whether a replica lags.
func (t *Topic) HasObservers() bool {
	constraints := t.Config.Payload["confluent.placement.constraints"]
	if constraints == "" {
		return false
	}
	var placement struct{ Observers []json.RawMessage }
	return json.Unmarshal([]byte(constraints), &placement) == nil && len(placement.Observers) > 0
}
