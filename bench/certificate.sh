#!/usr/bin/env bash
# Writes a self-signed certificate for 127.0.0.1 to DIR/trust.pem, and with its key to
# DIR/key.pem. Prints Kafka's properties for mutual TLS with these files.
#
#   bench/certificate.sh DIR
set -euo pipefail
openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out "$1/key.pem"
openssl req -x509 -key "$1/key.pem" -days 1 -subj /CN=bench -addext subjectAltName=IP:127.0.0.1 -out "$1/trust.pem"
cat "$1/trust.pem" >>"$1/key.pem"
cat <<PROPS
security.inter.broker.protocol=SSL
ssl.client.auth=required
ssl.keystore.type=PEM
ssl.keystore.location=$1/key.pem
ssl.truststore.type=PEM
ssl.truststore.location=$1/trust.pem
PROPS
