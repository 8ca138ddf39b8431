#!/bin/sh
# Makes the stores in this directory with keytool and OpenSSL 3. The keys protect nothing.
set -eu
cd "$(dirname "$0")"
rm -f ./*.pem ./*.p12 ./*.jks
pw=store-s3cr3t
kt() { keytool -J-XX:TieredStopAtLevel=1 "$@" -noprompt -storepass $pw; }
req() { name=$1; shift; openssl req -x509 -nodes -days 36500 -subj "/CN=$name" -keyout "$name.key" -out "$name.crt" "$@"; }
req ca -newkey rsa:2048
req middle -newkey rsa:2048 -CA ca.crt -CAkey ca.key
req alice -newkey rsa:2048 -CA middle.crt -CAkey middle.key
cp ca.crt ca.pem
cat alice.crt middle.crt >chain.crt
cat alice.key chain.crt >plain.pem
openssl rsa -in alice.key -traditional | cat - chain.crt >pkcs1.pem
openssl pkcs8 -topk8 -in alice.key -passout pass:key-s3cr3t | cat - chain.crt >encrypted.pem
openssl pkcs8 -topk8 -in alice.key -v1 PBE-SHA1-3DES -passout pass:key-s3cr3t | cat - chain.crt >pbes1.pem
# The key of small.pem in the schemes before PBES2.
openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out small.key
openssl req -x509 -days 36500 -subj /CN=small -key small.key -out small.pem
for scheme in MD5-DES SHA1-DES SHA1-3DES SHA1-2DES SHA1-RC4-128 SHA1-RC4-40 SHA1-RC2-40; do
	openssl pkcs8 -topk8 -in small.key -v1 PBE-$scheme -provider legacy -provider default -passout pass:key-s3cr3t -out PBE-$scheme.pem
done
openssl pkcs12 -export -in plain.pem -name alice -passout pass:$pw -out openssl.p12
openssl pkcs12 -export -in plain.pem -legacy -passout pass:$pw -out legacy.p12
openssl pkcs12 -export -in ca.pem -nokeys -passout pass:$pw -out unmarked.p12
kt -importcert -file ca.pem -alias CARoot -keystore trust.p12
kt -importcert -file ca.pem -alias CARoot -keystore trust.jks -storetype JKS
cp trust.p12 keytool.p12
cp trust.jks keytool.jks
kt -importkeystore -srckeystore openssl.p12 -srcstorepass $pw -destkeystore keytool.p12
kt -importkeystore -srckeystore openssl.p12 -srcstorepass $pw -destkeystore keytool.jks -srcalias alice -destkeypass key-s3cr3t
cp keytool.p12 two.p12
kt -genkeypair -keyalg EC -alias bob -dname CN=bob -keystore two.p12
kt -genkeypair -keyalg DSA -dname CN=bob -keystore dsa.jks -storetype JKS -keypass $pw
rm ./*.key ./*.crt
