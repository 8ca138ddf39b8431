# ZooKeeper, one controller, three emulated brokers. "make up" builds the binary
# and starts this; it works without Docker too. By hand:
#
#   make image-binary && docker compose up --build --detach --wait
#
# Every port is published on loopback alone. Listener PLAINTEXT is for the
# containers, HOST for this machine: kcat -b 127.0.0.1:19091 -L
x-zkcontroller: &zkcontroller
  image: zkcontroller:local

  stop_grace_period: 6s

x-environment: &environment
  ZKC_ZOOKEEPER: "zookeeper:2181"
  ZKC_LISTENER_SECURITY_PROTOCOL_MAP: "PLAINTEXT:PLAINTEXT,HOST:PLAINTEXT"
  ZKC_LISTENERS: "PLAINTEXT://:9092,HOST://:19092"
  ZKC_INTER_BROKER_LISTENER_NAME: "PLAINTEXT"

x-health: &health
  interval: 2s
  timeout: 10s
  retries: 30

x-broker: &broker
  <<: *zkcontroller
  depends_on:
    controller:
      condition: service_healthy
  # Its own configuration is all in variables.
  command: ["broker"]
  # One that starts again before its old session has expired finds its id taken and ends.
  restart: on-failure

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
    healthcheck:
      <<: *health
      test: ["CMD-SHELL", "echo srvr | timeout 5 nc -w 2 127.0.0.1 2181 | grep -q '^Mode'"]

  controller:
    <<: *zkcontroller
    build: .
    depends_on:
      zookeeper:
        condition: service_healthy
    command: ["run", "--broker-id", "1000"]
    environment:
      <<: *environment
      ZKC_ADVERTISED_LISTENERS: "PLAINTEXT://controller:9092,HOST://127.0.0.1:${ZKC_PORT_CONTROLLER:-19090}"
    ports:
      - "127.0.0.1:${ZKC_PORT_CONTROLLER:-19090}:19092"
    healthcheck:
      <<: *health
      test: ["CMD", "/zkcontroller", "status", "--health", "--timeout", "8s"]

  broker1:
    <<: *broker
    environment:
      <<: *environment
      ZKC_BROKER_ID: "1"
      ZKC_ADVERTISED_LISTENERS: "PLAINTEXT://broker1:9092,HOST://127.0.0.1:${ZKC_PORT_BROKER1:-19091}"
    ports:
      - "127.0.0.1:${ZKC_PORT_BROKER1:-19091}:19092"
    healthcheck:
      <<: *health
      test: ["CMD", "/zkcontroller", "status", "--health", "--broker", "1", "--timeout", "8s"]

  broker2:
    <<: *broker
    environment:
      <<: *environment
      ZKC_BROKER_ID: "2"
      ZKC_ADVERTISED_LISTENERS: "PLAINTEXT://broker2:9092,HOST://127.0.0.1:${ZKC_PORT_BROKER2:-19092}"
    ports:
      - "127.0.0.1:${ZKC_PORT_BROKER2:-19092}:19092"
    healthcheck:
      <<: *health
      test: ["CMD", "/zkcontroller", "status", "--health", "--broker", "2", "--timeout", "8s"]

  broker3:
    <<: *broker
    environment:
      <<: *environment
      ZKC_BROKER_ID: "3"
      ZKC_ADVERTISED_LISTENERS: "PLAINTEXT://broker3:9092,HOST://127.0.0.1:${ZKC_PORT_BROKER3:-19093}"
    ports:
      - "127.0.0.1:${ZKC_PORT_BROKER3:-19093}:19092"
    healthcheck:
      <<: *health
      test: ["CMD", "/zkcontroller", "status", "--health", "--broker", "3", "--timeout", "8s"]
