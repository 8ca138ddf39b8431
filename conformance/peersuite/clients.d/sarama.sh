# shellcheck shell=bash disable=SC2154 # part of ../clients, which sets the variables
# The suite expects Docker containers behind Toxiproxy. Its tests of transactions break no
# connections, so they get the brokers directly, and dev stops and starts a broker for them.
source_of github.com/IBM/sarama v1.63.0
cd "$work/src" || exit
sed -i -E 's/^func (existingEnvironment|resetProxies|(start|stop)DockerTestBroker)\(/func original_\1(/' functional_test.go
cp "$here/clients.d/sarama_test.go.txt" functional_outside_test.go
SEEDS=$seeds KAFKA_VERSION=${KAFKA_VERSION:-3.9.1} go test -tags functional -vet=off -count=1 -timeout "${PEER_TIMEOUT:-20m}" -v \
  -run "${pattern:-Func.*(Txn|Transactions)}" . 2>&1 | tee "$results" | grep -E '^ *--- |^(ok|FAIL|PASS|panic)'
