package config

import "github.com/zkcontroller/zkcontroller/internal/base/propfile"

// MetaPropertiesFile is the name of the file that identifies the owner of a log directory.
const MetaPropertiesFile = propfile.MetaFileName

// MetaProperties is the content of that file. A missing id, as with old releases, is nil or "".
// For its fields, run:
//
//	go doc github.com/zkcontroller/zkcontroller/internal/base/propfile Meta
type MetaProperties = propfile.Meta

// ParseMetaProperties parses data, the content of the file at path.
func ParseMetaProperties(path string, data []byte) (MetaProperties, error) {
	return propfile.ParseMeta(path, data)
}

// MetaPropertiesOf interprets the keys of the file at path and ignores unused ones such as
// directory.id. It fails on an invalid broker id or a version other than 0.
func MetaPropertiesOf(path string, keys map[string]string) (MetaProperties, error) {
	return propfile.MetaOf(path, keys)
}
