# shellcheck shell=bash disable=SC2154 # part of ../clients, which sets the variables
# Confluent's package for Node.js carries the whole source of librdkafka 2.16.0. Only the tests
# below are compiled. 0098 needs RapidJSON's headers, and Java's producer besides librdkafka's.
package=@confluentinc/kafka-javascript@1.11.1
numbers=0061,0098,0103,0129,0137
source=$cache/librdkafka-2.16.0

build_runner() (
  set -e
  rm -rf "$source" && mkdir -p "$source" && cd "$source"
  tar -xzf "$work/$(npm pack --silent --pack-destination "$work" "$package")" --strip-components 3 package/deps/librdkafka
  # Debian 12's RapidJSON has an error in a template that nothing uses, which GCC reports without this flag.
  export CXXFLAGS=-Wno-template-body
  bash ./configure --disable-optimization --disable-debug-symbols --disable-{ssl,gssapi,curl,zstd,lz4-ext}
  grep -q 'define WITH_RAPIDJSON 1' config.h || { echo "RapidJSON is missing (Debian: rapidjson-dev)" && exit 1; }
  make -j2 -C src librdkafka.a
  make -j2 -C src-cpp librdkafka++.a
  cd tests
  files=()
  for n in ${numbers//,/ }; do files+=("$n"-*.c*); done
  gcc -w "$CXXFLAGS" -no-pie -I../src -I../src-cpp -o runner "${files[@]}" test.c rusage.c testcpp.cpp sockem.c sockem_ctrl.c \
    ../src-cpp/librdkafka++.a ../src/librdkafka.a -lstdc++ -lz -lm -ldl -lpthread -Wl,--unresolved-symbols=ignore-all
)
mkdir -p "$cache"
if [ ! -x "$source/tests/runner" ]; then
  build_runner >"$source.log" 2>&1 &
  wait $! || { tail -n 5 "$source.log" >&2 && exit 3; }
fi

# The tests look for an unpacked release of Kafka.
jars=${ZKC_JARS:-$here/../../.cache/jars}
"$here/../../scripts/jars.sh" "$jars" 3.9.1
mkdir -p "$work/kafka/bin"
ln -s "$jars/3.9.1" "$work/kafka/libs"
cat >"$work/kafka/bin/kafka-run-class.sh" <<'S'
#!/bin/sh
exec java -Xmx128m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -cp "$CLASSPATH:$KAFKA_PATH/libs/*" "$@"
S
chmod +x "$work/kafka/bin/kafka-run-class.sh"
printf 'bootstrap.servers=%s\ntest.timeout.multiplier=4\n' "$seeds" >"$work/test.conf"
cd "$source/tests" || exit
chmod +x java/run-class.sh
KAFKA_PATH=$work/kafka RDKAFKA_TEST_CONF=$work/test.conf TEST_KAFKA_VERSION=${KAFKA_VERSION:-3.9.1} TESTS=${pattern:-$numbers} \
  ./runner -p1 2>&1 | sed 's/\x1b\[[0-9;]*m//g' | tee "$results" | grep -E '^\| .*(PASSED|FAILED)'
