module github.com/zkcontroller/zkcontroller/conformance

go 1.27.0

require (
	github.com/anishathalye/porcupine v1.3.1
	github.com/go-zookeeper/zk v1.0.4
	github.com/sirupsen/logrus v1.10.3
	github.com/twmb/franz-go v1.22.6
	github.com/twmb/franz-go/pkg/kmsg v1.15.3
	github.com/zkcontroller/zkcontroller v0.0.0
)

require (
	github.com/klauspost/compress v1.21.1 // indirect
	github.com/magiconair/properties v1.19.0 // indirect
	github.com/pierrec/lz4/v4 v4.2.1 // indirect
	golang.org/x/sync v0.25.0 // indirect
	golang.org/x/sys v0.51.0 // indirect
	golang.org/x/text v0.45.0 // indirect
)

// Only isrtrace/virtual_test.go imports it, to start brokers on virtual time.
replace github.com/zkcontroller/zkcontroller => ..
