# Apache ZooKeeper, a controller with a standby, three emulated brokers and the dashboard.
# docs/containers.md explains the variables, and scripts/cluster.sh reaches every service.
#
#   docker compose up --detach --wait
#
# Every port is published on loopback alone. Listener PLAINTEXT is for the
# containers, HOST for this machine: kcat -b 127.0.0.1:19091 -L
x-zkcontroller: &zkcontroller
  image: ${ZKCONTROLLER_IMAGE:-zkcontroller:local}
  # The service "controller" builds it.
  pull_policy: never
  stop_grace_period: 6s
  # For the files of the commands that cluster.sh runs, in whichever container.
  working_dir: /files
  volumes:
    - events:/events
    - files:/files

# "docker compose restart" and "docker start" ignore depends_on, so each service waits an hour for
# ZooKeeper. This is a flag, because a variable would also make the commands in a container wait.
x-wait-for-zookeeper: &wait-for-zookeeper "--set=zookeeper.connection.timeout.ms=3600000"

x-node-environment: &node-environment
  ZKC_ZOOKEEPER: "zookeeper:2181"
  ZKC_ZOOKEEPER_SESSION_TIMEOUT_MS: "${ZKC_ZOOKEEPER_SESSION_TIMEOUT_MS:-6000}"
  ZKC_INTER_BROKER_PROTOCOL_VERSION: "${PROTOCOL_VERSION:-2.6}"
  ZKC_LISTENER_SECURITY_PROTOCOL_MAP: "PLAINTEXT:PLAINTEXT,HOST:PLAINTEXT"
  ZKC_LISTENERS: "PLAINTEXT://:9092,HOST://:19092"
  ZKC_INTER_BROKER_LISTENER_NAME: "PLAINTEXT"
  # It asks for no credentials, so only commands inside the container reach it.
  ZKC_ADMIN: "127.0.0.1:9097"
  # A variable without a value is passed on if you set it.
  ZKC_LOG_LEVEL:
  ZKC_AUTO_LEADER_REBALANCE_ENABLE:

x-broker-environment: &broker-environment
  <<: *node-environment
  ZKC_LOG_DIRS: "/data/records"
  # The last replica of a partition cannot hand it over, and must give up within the grace period.
  ZKC_CONTROLLED_SHUTDOWN_RETRY_BACKOFF_MS: "500"
  ZKC_ISR_CHANGE_CHECK_MS:
  ZKC_ISR_CHANGE_LINGER_MS:
  ZKC_ISR_CHANGE_MAX_DELAY_MS:
  ZKC_REPLICA_LAG_TIME_MAX_MS:

x-health: &health
  interval: 2s
  timeout: 10s
  retries: 30

# It asks the server itself. Asking ZooKeeper would take a new session each time.
x-ready: &ready
  <<: *health
  test: ["CMD", "/zkcontroller", "status", "--health", "--admin", "127.0.0.1:9097", "--timeout", "8s"]

x-broker: &broker
  <<: *zkcontroller
  # Brokers stop before the controller. They must not wait until it is healthy, or for the standby, which does:
  # while a broker is registered by hand, the controller is healthy only once it reaches one.
  depends_on:
    controller:
      condition: service_started
  command: ["broker", "--profile", "3.9", "--event-log", "/events/events.jsonl", *wait-for-zookeeper]
  # One that starts again before its old session has expired finds its id taken and ends.
  restart: on-failure:8
  healthcheck: *ready

services:
  zookeeper:
    image: ${ZOOKEEPER_IMAGE:-zookeeper:3.9}
    environment:
      ZOO_4LW_COMMANDS_WHITELIST: "srvr,ruok,mntr"
      ZOO_ADMINSERVER_ENABLED: "false"
      ZOO_MAX_CLIENT_CNXNS: "0"
      JVMFLAGS: "-Xmx256m"
    ports:
      - "127.0.0.1:${ZKC_PORT_ZOOKEEPER:-2181}:2181"
    volumes:
      - zookeeper-snapshots:/data
      - zookeeper-log:/datalog
    healthcheck:
      <<: *health
      # The server logs each srvr, so that is sent only while no client is connected to port 2181 (0885).
      test: ["CMD-SHELL", "grep -qs ':0885 [0-9A-F:]* 01 ' /proc/net/tcp /proc/net/tcp6 || echo srvr | timeout 5 nc -w 2 127.0.0.1 2181 | grep -q '^Mode'"]

  controller:
    <<: *zkcontroller
    build:
      context: .
      target: ${IMAGE_TARGET:-compiled}
      args:
        GO_IMAGE: ${GO_IMAGE:-golang:1.27}
    depends_on:
      zookeeper:
        condition: service_healthy
    command: ["run", "--broker-id", "1000", "--event-log", "/events/events.jsonl", *wait-for-zookeeper]
    environment:
      <<: *node-environment
      ZKC_GUARD_LOST_DISKS:
      ZKC_ADVERTISED_LISTENERS: "PLAINTEXT://controller:9092,HOST://127.0.0.1:${ZKC_PORT_CONTROLLER:-19090}"
    ports:
      - "127.0.0.1:${ZKC_PORT_CONTROLLER:-19090}:19092"
    healthcheck: *ready

  standby:
    <<: *zkcontroller
    # So that the other controller is elected.
    depends_on:
      controller:
        condition: service_healthy
    command: ["run", "--broker-id", "1001", "--event-log", "/events/events.jsonl", *wait-for-zookeeper]
    environment:
      <<: *node-environment
      ZKC_GUARD_LOST_DISKS:
      ZKC_ADVERTISED_LISTENERS: "PLAINTEXT://standby:9092,HOST://127.0.0.1:${ZKC_PORT_STANDBY:-19094}"
    ports:
      - "127.0.0.1:${ZKC_PORT_STANDBY:-19094}:19092"
    healthcheck: *ready

  broker1:
    <<: *broker
    environment:
      <<: *broker-environment
      ZKC_BROKER_ID: "1"
      ZKC_ADVERTISED_LISTENERS: "PLAINTEXT://broker1:9092,HOST://127.0.0.1:${ZKC_PORT_BROKER1:-19091}"
    ports:
      - "127.0.0.1:${ZKC_PORT_BROKER1:-19091}:19092"
    volumes:
      - events:/events
      - files:/files
      - broker1:/data

  broker2:
    <<: *broker
    environment:
      <<: *broker-environment
      ZKC_BROKER_ID: "2"
      ZKC_ADVERTISED_LISTENERS: "PLAINTEXT://broker2:9092,HOST://127.0.0.1:${ZKC_PORT_BROKER2:-19092}"
    ports:
      - "127.0.0.1:${ZKC_PORT_BROKER2:-19092}:19092"
    volumes:
      - events:/events
      - files:/files
      - broker2:/data

  broker3:
    <<: *broker
    environment:
      <<: *broker-environment
      ZKC_BROKER_ID: "3"
      ZKC_ADVERTISED_LISTENERS: "PLAINTEXT://broker3:9092,HOST://127.0.0.1:${ZKC_PORT_BROKER3:-19093}"
    ports:
      - "127.0.0.1:${ZKC_PORT_BROKER3:-19093}:19092"
    volumes:
      - events:/events
      - files:/files
      - broker3:/data

  dashboard:
    <<: *zkcontroller
    depends_on:
      controller:
        condition: service_healthy
    command: ["dashboard", "--zookeeper", "zookeeper:2181", "--listen", "0.0.0.0:9097", "--event-log", "/events/events.jsonl", "--timeout", "1h"]
    environment:
      # For the commands that cluster.sh runs here. Without its flag, the dashboard would only replay the log.
      ZKC_ZOOKEEPER: "zookeeper:2181"
    ports:
      - "127.0.0.1:${ZKC_PORT_DASHBOARD:-9097}:9097"

volumes:
  zookeeper-snapshots:
  zookeeper-log:
  broker1:
  broker2:
  broker3:
  # One event log, to which the controllers and the brokers append.
  events:
  files:
