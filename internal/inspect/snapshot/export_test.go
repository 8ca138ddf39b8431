package snapshot

var (
	Read             = read
	DecodeLine       = decodeLine
	DecodeCommonLine = decodeCommonLine
)
