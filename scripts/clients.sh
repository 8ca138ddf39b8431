#!/usr/bin/env bash
# Installs a client library of Kafka, pinned, below .cache/clients, and prints the
# command that runs our program for it, one word a line:
#
#   scripts/clients.sh sarama[-admin]|confluent[-admin]|kafkajs[-admin]|kafka-python-admin|java
#   scripts/clients.sh {java,java4,confluent,franz-go,sarama,kafka-go,aiokafka,kafkajs,streams}-defaults
#
# Exit code 3: what it needs is not there; stderr says what, and the remedy.
set -euo pipefail
cd "$(dirname "$0")/.."
programs=$PWD/internal/tests/system/kafka/testdata/clients
drivers=$PWD/internal/tests/system/defaults/testdata
cache=$PWD/.cache/clients
mkdir -p "$cache"
needs() { # COMMAND REMEDY
  command -v "$1" >/dev/null || {
    echo "clients: $1 is missing; $2" >&2
    exit 3
  }
}
once() { # DIR COMMAND...: unless it has succeeded before
  local dir=$1
  shift
  [ -e "$dir/.complete" ] || {
    rm -rf "$dir"
    "$@" >"$dir.log" 2>&1 || {
      echo "clients: $* failed, see $dir.log: $(tail -1 "$dir.log")" >&2
      exit 3
    }
    touch "$dir/.complete"
  }
}
venv() { python3 -m venv "$1" && "$1/bin/pip" install -q --disable-pip-version-check "$2"; }
python_with() { # FOLDER REQUIREMENT PROGRAM
  needs python3 "install Python 3.15 or later"
  local dir # a virtual environment keeps the interpreter that made it
  dir=$cache/$1-$(python3 -c 'import sys; print(sys.implementation.cache_tag)')
  once "$dir" venv "$dir" "$2"
  printf '%s\n' "$dir/bin/python" "$3"
}
confluent() { python_with confluent-2.16.2 confluent-kafka==2.16.2 "$1"; }
kafkajs() { # PROGRAM
  needs npm "install Node.js 26 or later, with npm"
  once "$cache/kafkajs-2.2.4" npm install --no-audit --no-fund --silent --prefix "$cache/kafkajs-2.2.4" kafkajs@2.2.4
  printf '%s\n' env "NODE_PATH=$cache/kafkajs-2.2.4/node_modules" node "$1"
}
java_with() { # RELEASE PROGRAM
  needs java "install a JDK of 25 or later"
  local jars=${ZKC_JARS:-$PWD/.cache/jars}
  scripts/jars.sh "$jars" "$1" >&2 || exit 3
  printf '%s\n' java -Xmx256m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -cp "$jars/$1/*" "$2"
}

case ${1:-} in
  sarama | sarama-admin) # its version is in go.mod
    (cd "$programs/sarama" && ${GO:-go} build -o "$cache/sarama" .)
    echo "$cache/sarama"
    [ "$1" = sarama ] || echo admin
    ;;
  franz-go-defaults | sarama-defaults | kafka-go-defaults) # likewise
    (cd "$drivers/go" && ${GO:-go} build -o "$cache/$1" "./${1%-defaults}")
    echo "$cache/$1"
    ;;
  confluent | confluent-admin) confluent "$programs/${1//-/_}.py" ;;
  confluent-defaults) confluent "$drivers/confluent_driver.py" ;;
  kafka-python-admin) python_with kafka-python-3.0.13 kafka-python==3.0.13 "$programs/kafka_python_admin.py" ;;
  aiokafka-defaults) python_with aiokafka-0.15.0 aiokafka==0.15.0 "$drivers/aiokafka_driver.py" ;;
  kafkajs | kafkajs-admin) kafkajs "$programs/${1//-/_}.js" ;;
  kafkajs-defaults) kafkajs "$drivers/kafkajs_driver.js" ;;
  java) java_with 3.9.1 "$programs/JavaClient.java" ;;
  java-defaults) java_with 3.9.1 "$drivers/Driver.java" ;;
  java4-defaults) java_with 4.4.0 "$drivers/Driver.java" ;;
  streams-defaults) java_with streams-3.9.1 "$drivers/StreamsDriver.java" ;;
  *)
    echo "usage: $0 sarama[-admin]|confluent[-admin]|kafkajs[-admin]|kafka-python-admin|java" >&2
    echo "       $0 {java,java4,confluent,franz-go,sarama,kafka-go,aiokafka,kafkajs,streams}-defaults" >&2
    exit 2
    ;;
esac
