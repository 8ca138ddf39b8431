# shellcheck shell=bash disable=SC2154 # part of ../clients, which sets the variables
# The library comes from PyPI and its tests from Git. Their fixture for a class of tests, which
# starts a Docker container, is replaced by one that names the brokers.
version=0.15.0
git -c advice.detachedHead=false clone -q --depth 1 --branch "v$version" "${AIOKAFKA_REPOSITORY:-https://github.com/aio-libs/aiokafka}" "$work/git"
python3 -m venv "$work/venv"
"$work/venv/bin/pip" install -q "aiokafka==$version" pytest==9.2.0 pytest-asyncio==1.5.0 pytest-timeout docker==7.2.0
mkdir "$work/src"
mv "$work/git/tests" "$work/src"
cd "$work/src" || exit
cat >>tests/conftest.py <<'P'


@pytest.fixture(scope="class")
def setup_test_class(request, loop):
    request.cls.loop = loop
    request.cls.hosts = os.environ["SEEDS"].split(",")
    request.cls.kafka_host, port = request.cls.hosts[0].split(":")
    request.cls.kafka_port = int(port)
    request.cls.kafka_version = os.environ["KAFKA_VERSION"]
P
SEEDS=$seeds KAFKA_VERSION=${KAFKA_VERSION:-3.9.1} "$work/venv/bin/python" -m pytest -v --timeout 120 -k "${pattern:-test}" \
  tests/test_transactional_producer.py tests/test_transactional_consumer.py tests/test_sender.py 2>&1 | tee "$results" |
  grep -E ' (PASSED|FAILED|ERROR|SKIPPED)|^(FAILED|ERROR|=====)'
