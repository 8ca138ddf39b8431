package adminport

import (
	"net/http"

	"github.com/zkcontroller/zkcontroller/internal/node/fixture"
	"github.com/zkcontroller/zkcontroller/internal/rules/acked"
)

// lossesBody is the answer of GET /fixture/lost-records.
type lossesBody struct {
	Losses []acked.Loss `json:"losses"`
}

func (f testCluster) lostRecords(r *http.Request) (any, error) {
	if r.URL.RawQuery != "" {
		return nil, refuse(http.StatusBadRequest, "this route takes no parameters; it returns the losses of all partitions")
	}
	losses, err := f.within(fixture.Timeout).LostRecords(r.Context())
	return lossesBody{losses}, err
}
