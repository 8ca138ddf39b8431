package dispatch_test

import (
	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/ports/dispatch"
)

var _ controller.Channels = (*dispatch.Dispatcher)(nil)
