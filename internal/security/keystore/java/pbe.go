package java

import (
	"bytes"
	"crypto/cipher"
	"crypto/des"
	"crypto/md5"
	"crypto/rc4"
	"crypto/sha1"
	"crypto/x509"
	"encoding/asn1"
	"encoding/binary"
	"errors"
	"hash"
	"slices"
	"unicode/utf16"

	"github.com/zkcontroller/zkcontroller/internal/security/keystore"
)

// This file decrypts PKCS#8 keys in the schemes before PBES2, which are those that Kafka reads.
// The pkcs8 library lacks them, and the pkcs12 library offers them only inside a store.

// maxIterations keeps a damaged count from stalling the start. OpenSSL uses 2048.
const maxIterations = 5_000_000

var errDamagedKey = errors.New("damaged key")

// pbeKey is an EncryptedPrivateKeyInfo with the parameters that all these schemes have.
type pbeKey struct {
	Algorithm struct {
		ID         asn1.ObjectIdentifier
		Parameters struct {
			Salt       []byte
			Iterations int
		}
	}
	Data []byte
}

// parsePBE returns false for other schemes, whose parameters have another form.
func parsePBE(der []byte) (k pbeKey, ok bool) {
	_, err := asn1.Unmarshal(der, &k)
	return k, err == nil
}

func (k pbeKey) privateKey(password string) (any, error) {
	if n := k.Algorithm.Parameters.Iterations; n < 1 || n > maxIterations {
		return nil, errDamagedKey
	}
	plain, err := k.decrypt(password)
	if err != nil {
		return nil, err
	}
	// There is no checksum: a wrong password shows only in that the result is not a PrivateKeyInfo.
	var info struct {
		Raw     asn1.RawContent // without the padding
		Version int
	}
	if _, err := asn1.Unmarshal(plain, &info); err != nil {
		return nil, keystore.ErrKeyPassword
	}
	return x509.ParsePKCS8PrivateKey(info.Raw)
}

func (k pbeKey) decrypt(password string) ([]byte, error) {
	const pkcs5, pkcs12 = "1.2.840.113549.1.5.", "1.2.840.113549.1.12.1."
	const forKey, forIV = 1, 2
	switch k.Algorithm.ID.String() {
	case pkcs5 + "3": // PBE-MD5-DES
		derived := k.pbkdf1(md5.New(), password)
		return k.decryptCBC(des.NewCipher, derived[:8], derived[8:16])
	case pkcs5 + "10": // PBE-SHA1-DES
		derived := k.pbkdf1(sha1.New(), password)
		return k.decryptCBC(des.NewCipher, derived[:8], derived[8:16])
	case pkcs12 + "1": // PBE-SHA1-RC4-128
		return k.decryptRC4(k.derive(password, forKey, 16))
	case pkcs12 + "2": // PBE-SHA1-RC4-40
		return k.decryptRC4(k.derive(password, forKey, 5))
	case pkcs12 + "3": // PBE-SHA1-3DES
		return k.decryptCBC(des.NewTripleDESCipher, k.derive(password, forKey, 24), k.derive(password, forIV, 8))
	case pkcs12 + "4": // PBE-SHA1-2DES
		key := k.derive(password, forKey, 16)
		return k.decryptCBC(des.NewTripleDESCipher, slices.Concat(key, key[:8]), k.derive(password, forIV, 8))
	}
	return nil, errors.New("unsupported scheme")
}

func (k pbeKey) decryptCBC(newCipher func([]byte) (cipher.Block, error), key, iv []byte) ([]byte, error) {
	block, err := newCipher(key)
	if err != nil || len(k.Data)%block.BlockSize() != 0 {
		return nil, errDamagedKey
	}
	plain := make([]byte, len(k.Data))
	cipher.NewCBCDecrypter(block, iv).CryptBlocks(plain, k.Data)
	return plain, nil
}

func (k pbeKey) decryptRC4(key []byte) ([]byte, error) {
	stream, err := rc4.NewCipher(key)
	if err != nil {
		return nil, err
	}
	plain := make([]byte, len(k.Data))
	stream.XORKeyStream(plain, k.Data)
	return plain, nil
}

// iterate hashes data, and then each result, as often as the key's parameters say.
func (k pbeKey) iterate(h hash.Hash, data []byte) []byte {
	for range k.Algorithm.Parameters.Iterations {
		h.Reset()
		h.Write(data)
		data = h.Sum(nil)
	}
	return data
}

// pbkdf1 is the key derivation of RFC 8018, section 5.1.
func (k pbeKey) pbkdf1(h hash.Hash, password string) []byte {
	return k.iterate(h, append([]byte(password), k.Algorithm.Parameters.Salt...))
}

// derive is the key derivation of RFC 7292, appendix B.2, with SHA-1.
func (k pbeKey) derive(password string, purpose byte, size int) (out []byte) {
	const block = sha1.BlockSize
	fill := func(data []byte) []byte { // repeats data up to a whole number of blocks
		n := (len(data) + block - 1) / block * block
		return bytes.Repeat(data, n/max(len(data), 1)+1)[:n]
	}
	var wide []byte
	for _, unit := range utf16.Encode([]rune(password + "\x00")) {
		wide = binary.BigEndian.AppendUint16(wide, unit)
	}
	input := slices.Concat(fill(k.Algorithm.Parameters.Salt), fill(wide))
	for len(out) < size {
		sum := k.iterate(sha1.New(), append(fill([]byte{purpose}), input...))
		out = append(out, sum...)
		addend := fill(sum)
		for number := range slices.Chunk(input, block) { // number += addend + 1, big-endian
			carry := 1
			for i := block - 1; i >= 0; i-- {
				carry += int(number[i]) + int(addend[i])
				number[i], carry = byte(carry), carry>>8
			}
		}
	}
	return out[:size]
}
