package principal

import (
	"encoding/asn1"
	"testing"
)

// TestDistinguishedNames compares with what Java 17's X500Principal says.
func TestDistinguishedNames(t *testing.T) {
	type pair struct {
		Type  asn1.ObjectIdentifier
		Value asn1.RawValue
	}
	text := func(tag int, s string) asn1.RawValue { return asn1.RawValue{Tag: tag, Bytes: []byte(s)} }
	name := func(rdns ...[]pair) []byte {
		var all []asn1.RawValue
		for _, rdn := range rdns {
			set := asn1.RawValue{Tag: asn1.TagSet, IsCompound: true}
			for _, p := range rdn {
				b, err := asn1.Marshal(p)
				if err != nil {
					t.Fatal(err)
				}
				set.Bytes = append(set.Bytes, b...)
			}
			all = append(all, set)
		}
		b, err := asn1.Marshal(all)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	cn, o, c := asn1.ObjectIdentifier{2, 5, 4, 3}, asn1.ObjectIdentifier{2, 5, 4, 10}, asn1.ObjectIdentifier{2, 5, 4, 6}
	serial, mail := asn1.ObjectIdentifier{2, 5, 4, 5}, asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 9, 1}
	for _, tc := range []struct {
		raw  []byte
		want string
	}{
		{name(), ""},
		{name([]pair{{c, text(asn1.TagPrintableString, "CH")}}, []pair{{o, text(asn1.TagUTF8String, " lead+trail ")}}, []pair{{cn, text(asn1.TagUTF8String, "a,b=c#d")}}),
			`CN=a\,b\=c\#d,O=\ lead\+trail\ ,C=CH`},
		{name([]pair{{serial, text(asn1.TagPrintableString, "12")}}, []pair{{mail, text(asn1.TagIA5String, "x@y")}}, []pair{{cn, text(asn1.TagUTF8String, "Zoë")}, {o, text(asn1.TagUTF8String, "b")}}),
			"CN=Zoë+O=b,1.2.840.113549.1.9.1=#1603784079,2.5.4.5=#13023132"},
	} {
		if got, err := FormatDN(tc.raw); got != tc.want || err != nil {
			t.Errorf("%q, %v, want %q", got, err, tc.want)
		}
	}
	if got, err := FormatDN([]byte{1, 2}); err == nil {
		t.Errorf("two bytes are %q", got)
	}
	for s, ok := range map[string]bool{"": true, "CN=a": true, "cn=a\\,b,O=\"x,y\";C=CH": true, "CN=": true, "1.2.3=#0401ff": true, "OID.1.2.3=x": true,
		"CN=a+OU=b": true, "foo": false, "FOO=x": false, "CN=a,": false, "CN=a,,": false, "=x": false, `foo\`: false, `CN=a\`: false, `CN=a\\`: true} {
		if ValidDN(s) != ok {
			t.Errorf("%q is taken for a distinguished name: %v", s, !ok)
		}
	}
}
