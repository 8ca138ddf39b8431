// Package planfile reads and writes the JSON files of Kafka's reassignment and
// election tools, files of partition sizes, and folders of batches
// (docs/tools.md#plans).
//
// People edit these files, so every error names its line and column. Unknown
// fields are ignored, as in Kafka.
package planfile
