#!/usr/bin/env python3
"""Checks that the controller and the brokers in the working tree behave exactly as in COMMIT.

Run it for each commit of a refactoring, and as `scripts/same-behavior.py COMMIT 2000 --full` at the end. It prints
the first lines that differ, and a command that repeats that run. COMMIT's results are kept in .cache/same-behavior.

For the controller, it copies both versions and inserts calls of internal/tests/transcript into each. It runs the
seeded simulation, the search through orders of faults, the scenarios and other deterministic tests. Then it compares
every read, write, request, response, log line and recorded event. It leaves out what needs real ZooKeeper sessions,
such as a takeover, and runs the guard against lost disks with only two brokers.

For the brokers, both versions run the working tree's TestSeededCluster; `--suite brokers` runs only this test. The
script compares each step's effects, responses, next deadline and log lines. It leaves out brokers.Node, groups,
transactions, throttles, moves between log directories and the migration to KRaft.

Exit code: 0 if nothing differs, 1 if something does, 2 if the check could not be made.
"""

import argparse
import difflib
import hashlib
import io
import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from pathlib import Path

SCRIPT = Path(__file__).resolve()
ROOT = SCRIPT.parent.parent
CACHE = ROOT / ".cache/same-behavior"
GO = os.environ.get("GO", "go")
MODULE = "github.com/zkcontroller/zkcontroller"
TRANSCRIPT = "internal/tests/transcript"
SIM = "internal/sim"
SEARCH_TEST = "internal/sim/search_transcript_test.go"
CONTROLLER = "./controller/...,./internal/controllerparts/...,./statemachine,./reassign"  # what --cover measures
BROKERS = "brokers"  # its test writes its own transcript, so nothing is inserted there
BROKERS_TEST = "brokers/seeded_*test.go"

# This file is added to package controller. With the declarations that insert_calls names, it is all that the check
# knows about that package.
HOOK = f"""package controller

import (
	"time"

	"{MODULE}/internal/controllerparts/record"
	"{MODULE}/internal/messages/control"
	"{MODULE}/internal/messages/events"
	"{MODULE}/{TRANSCRIPT}"
	"{MODULE}/kafka"
)

// transcribingTap shows which readings of the clock an event log has. The others are only for statistics.
type transcribingTap struct{{}}

func (transcribingTap) Time(now time.Time) time.Time        {{ transcript.Line("tap.Time"); return now }}
func (transcribingTap) Decided(record.Decision)             {{}}
func (transcribingTap) Handled(record.Record)               {{}}
func (transcribingTap) Begin([]events.Event)                {{}}
func (transcribingTap) Store(s Store) Store                 {{ return s }}
func (transcribingTap) Rand(_, drawn int) int               {{ return drawn }}
func (transcribingTap) UUID(id kafka.TopicID) kafka.TopicID {{ return id }}
func (transcribingTap) Sent(control.Request)                {{}}

func transcribeOptions(o *Options) {{
	// An event log has every reading of the clock, so their number matters to its replay.
	o.Now = transcript.Func("now", o.Now)
	o.Rand = transcript.Func("rand", o.Rand)
	o.UUID = transcript.Func("uuid", o.UUID)
	o.Preflight = transcript.Func("preflight", o.Preflight)
	if o.Witnesses != nil {{
		o.Witnesses = transcript.Witnesses{{Port: o.Witnesses}}
	}}
	if o.Disks != nil {{
		o.Disks = transcript.Disks{{Port: o.Disks}}
	}}
	if transcript.Mode != transcript.Bare {{
		o.Reassignments = transcript.Reassignments{{Port: o.Reassignments}}
		o.Transitions = transcript.Transitions{{Port: o.Transitions}}
	}}
}}

func transcribeEvents(c *Controller) {{
	if transcript.Mode == transcript.Bare {{
		return
	}}
	if transcript.Mode == transcript.Limited {{
		c.SetRecordLimit(2)
	}}
	if transcript.Mode == transcript.Tapped {{
		c.SetTap(transcribingTap{{}})
	}}
	c.SetRecorder(func(record.Record) {{}}) // without a recorder, observers get no details
	c.AddDecisionObserver(transcript.Observer[record.Decision, record.Record]{{AfterEvent: func() {{
		transcript.Line("figures", c.Gauges(), c.Stats())
	}}}})
}}
"""

# These tests differ from run to run, whatever the controller does. So does any test that starts a controller for each
# entry of a map, unless each entry has a subtest.
UNREPEATABLE = (
    "TestTimersEndWithTheTerm",  # reads the real clock
    "TestRealProcesses",
    "TestLargeAndBinaryValues",  # has random data
    # The rest range over a map.
    "TestAPartitionThatTheGuardMayKeepOfflineIsNotChecked",
    "TestBrokersRefuse",
    "TestCutShort",
    "TestDualWrite",
    "TestFinalSees",
    "TestSearchExceptionsStillShow",
)


class CheckError(Exception):
    """The check could not be made."""


@dataclass(frozen=True)
class Suite:
    name: str
    package: str
    run: str = ""
    skip: tuple[str, ...] = ()
    mode: str = "recorded"
    seeds: int = 0
    search: bool = False
    faults: int = 0  # of the search


def suites(seeds: int, full: bool) -> list[Suite]:
    few_seeds = max(5, seeds // 20)
    quick = [
        Suite("seeds", SIM, "^TestSimulation$", seeds=seeds),
        Suite("seeds-limited", SIM, "^TestSimulation$", seeds=few_seeds, mode="limited"),
        Suite("seeds-bare", SIM, "^TestSimulation$", seeds=few_seeds, mode="bare"),
        Suite("seeds-tapped", SIM, "^TestSimulation$", seeds=few_seeds, mode="tapped"),
        Suite("search", SIM, "^TestSearchPaths$", search=True, faults=3 if full else 2),
        Suite("controller", "controller"),
        Suite("reassign", "reassign"),
        Suite("deletion", "controller/internal/deletion"),
        Suite("badinput", "internal/tests/badinput"),
        Suite("brokers", BROKERS, "^TestSeededCluster$", seeds=seeds),
    ]
    slow = [
        Suite("sim", SIM, skip=("TestSimulation", "TestEveryOrderOfFaults", "TestListSearchPaths", "TestSearchPaths")),
        Suite("cases", "internal/tests/cases"),
        Suite("failover", "internal/tests/failover"),
        Suite("rehearsal", "internal/tools/rehearsal"),
        Suite("eventlog", "internal/inspect/eventlog"),
    ]
    return quick + slow if full else quick


def execute(command: Sequence[str | Path], cwd: Path, stdin: bytes | None = None) -> bytes:
    """Returns the output of a command that must succeed."""
    done = subprocess.run(command, cwd=cwd, capture_output=True, check=False, input=stdin)
    if done.returncode != 0:
        output = (done.stdout + done.stderr).decode(errors="replace")
        raise CheckError(f"{shlex.join(map(str, command))} failed:\n{output[-4000:]}")
    return done.stdout


def write_with_import(path: Path, text: str) -> None:
    """Imports package transcript if text uses it. Like every insertion, this keeps the line numbers."""
    if "transcript_." in text and "import transcript_" not in text:
        text = re.sub(r"(?m)^package \w+", rf'\g<0>; import transcript_ "{MODULE}/{TRANSCRIPT}"', text, count=1)
    path.write_text(text)


def rewrite(files: list[Path], declaration: str, replacement: str | Callable[[re.Match[str]], str]) -> None:
    """Replaces the head of a function, in whichever of the files it is. NAME and TYPE in declaration are wildcards."""
    pattern = re.compile("(?m)^" + re.escape(declaration).replace("NAME", r"(\w+)").replace("TYPE", r"[\w.*]+"))
    found = [path for path in files if pattern.search(path.read_text())]
    if len(found) != 1:
        raise CheckError(f"it is too old for this check, or the script needs an update: no single `{declaration}`")
    write_with_import(found[0], pattern.sub(replacement, found[0].read_text()))


def insert_calls(tree: Path) -> None:
    product = [path for path in tree.glob("controller/**/*.go") if not path.name.endswith("_test.go")]
    rewrite(
        list(tree.glob(f"{SIM}/search*_test.go")),
        "func (NAME *faultSearch) visit(NAME actionPath, faults int) error {",
        r"\g<0> defer func() { noteVisited(\1.mode, \2) }();",
    )
    parameters = "NAME Options, NAME Store, NAME Channels, NAME Timers, NAME TYPE, NAME logrus.FieldLogger"
    rewrite(
        product,
        f"func New({parameters}) *Controller {{",
        lambda m: m.expand(
            m[0].removesuffix("*Controller {") + r"(built_ *Controller) { transcribeOptions(&\1);"
            r" \2 = transcript_.WrapStore(\2); \3 = transcript_.Channels{Port: \3};"
            r" \4 = transcript_.Timers{Port: \4}; \6 = transcript_.Log(\6);"
            r" defer func() { transcribeEvents(built_) }();"
        ),
    )
    for declaration, statement in {
        "func (NAME *Controller) SetStore(NAME Store) {": r"\2 = transcript_.WrapStore(\2)",
        "func (NAME *Controller) HandleTogether(NAME context.Context, NAME []events.Event) {": r"transcript_.Batch(\3)",
        "func (NAME *Queue) Put(NAME events.Event) {": r'transcript_.Line("queue.Put", \2)',
    }.items():
        rewrite(product, declaration, rf"\g<0> {statement};")
    (tree / "controller" / "transcript_hook.go").write_text(HOOK)

    packages = {suite.package for suite in suites(1, full=True)} - {BROKERS}
    tests = [path for package in packages for path in (tree / package).glob("*_test.go")]
    for path in [*tests, *tree.glob("internal/tests/scenario/files.go")]:
        text = path.read_text().replace("t.Parallel()", "")  # runs must not overlap
        text = re.sub(r"func(?: Test\w*)?\(t \*testing\.T(?:, [^()]*)?\) \{", r"\g<0> transcript_.Begin(t);", text)
        text = re.sub(r"d \*datadriven\.TestData\) string \{", r'\g<0> transcript_.Line("scenario", d.Pos);', text)
        write_with_import(path, text)


def hook_files() -> list[Path]:
    return [*sorted((ROOT / TRANSCRIPT).glob("*.go")), *sorted(ROOT.glob(BROKERS_TEST)), ROOT / SEARCH_TEST]


class Version:
    """A commit, or the working tree if commit is None. It is copied and built when it is first needed."""

    def __init__(self, commit: str | None, folder: Path, cover: bool = False) -> None:
        self.commit = commit
        self.name = commit[:8] if commit else "the working tree"
        self.folder = folder
        self.tree = folder / "tree"
        self.cover = cover

    def copy(self) -> None:
        tree = self.tree
        if tree.exists():
            return
        tree.mkdir(parents=True)
        if self.commit:
            execute(["tar", "-x"], tree, stdin=execute(["git", "archive", self.commit], ROOT))
        else:
            listed = execute(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"], ROOT)
            copy_files([ROOT / name for name in os.fsdecode(listed).split("\0")], tree)
        # A commit's own SEARCH_TEST fits its search best, but both versions must write their transcripts alike.
        shutil.rmtree(tree / TRANSCRIPT, ignore_errors=True)
        for path in list(tree.glob(BROKERS_TEST)):
            path.unlink()
        copy_files([path for path in hook_files() if not (tree / path.relative_to(ROOT)).exists()], tree)
        try:
            insert_calls(tree)
        except CheckError as error:
            raise CheckError(f"{self.name}: {error}") from None

    def binary(self, package: str) -> Path:
        binary = self.folder / (package.replace("/", "-") + ".test")
        if not binary.exists():
            # With -trimpath, the build cache serves every copy.
            command: list[str | Path] = [GO, "test", "-c", "-trimpath", "-vet=off", "-tags=transcript", "-o", binary]
            if self.cover:
                command.append("-coverpkg=" + ("./brokers" if package == BROKERS else CONTROLLER))
            self.copy()
            try:
                execute([*command, "./" + package], self.tree)
            except CheckError as error:
                hint = "it is broken or too old, or its ports have changed"
                raise CheckError(f"{self.name} does not compile with the transcript; {hint}.\n{error}") from None
        return binary

    def test(self, suite: Suite, flags: list[str], **variables: str) -> str:
        """Runs a suite's binary. Returns the output if a test fails, and else an empty string."""
        binary = self.binary(suite.package)
        # TEST_FULL and TEST_SEED would change what is played. TEST_BINARY saves building a program that is not run.
        env = {name: value for name, value in os.environ.items() if not name.startswith(("TEST_", "REQUIRE_REAL"))}
        env.update(variables, TRANSCRIPT_MODE=suite.mode, TEST_BINARY=str(binary))
        env.setdefault("GOGC", "400")
        done = subprocess.run(
            [binary, *flags], cwd=self.tree / suite.package, env=env, capture_output=True, check=False
        )
        if done.returncode == 0:
            return ""
        return (done.stdout + done.stderr).decode(errors="replace")[:3000] + f"\nexit code {done.returncode}"

    def play(self, suite: Suite, paths: str, only: str | None = None) -> Played:
        """Plays a suite, or as little of it as contains the run only, whose text is then kept."""
        self.binary(suite.package)
        folder = Path(tempfile.mkdtemp(dir=self.folder))
        run, first_seed, seeds = suite.run, "1", suite.seeds
        if only:
            # The subtests of other tests may share a generator, so none is left out.
            test, _, subtest = only.partition("/")
            run, first_seed, seeds, paths = f"^{test}$", subtest, 1, subtest
        skip = "|".join(suite.skip + UNREPEATABLE)
        flags = [f"-test.run={run}", f"-test.skip=^({skip})$"]
        variables = {}
        if suite.package == BROKERS:
            variables["TEST_SEED"] = first_seed
            flags.append(f"-seeded.count={seeds}")
        elif suite.seeds:
            flags += [f"-first-seed={first_seed}", f"-seeds={seeds}"]
        if suite.search:
            (folder / "paths").write_text(paths)
            flags.append(f"-search.paths={folder / 'paths'}")
        if self.cover:
            flags.append(f"-test.coverprofile={folder / 'coverage'}")
        sums, text = folder / "sums", folder / "text"
        sums.touch()
        text.touch()
        variables.update(TRANSCRIPT_SUMS=str(sums), TRANSCRIPT_RUN=only or "", TRANSCRIPT_TEXT=str(text))
        failure = self.test(suite, flags, **variables)
        return Played(sums.read_text(), text.read_text(), failure)

    def list_paths(self, suite: Suite) -> str:
        paths = self.folder / "paths"
        flags = ["-test.run=^TestListSearchPaths$", f"-search.faults={suite.faults}"]
        failure = self.test(suite, [*flags, f"-search.paths={paths}"])
        if failure:
            raise CheckError(f"the search fails in {self.name}:\n{failure}")
        return "\n".join(dict.fromkeys(paths.read_text().split()))


def copy_files(paths: list[Path], tree: Path) -> None:
    for path in paths:
        if path.is_file():  # git also lists deleted files
            target = tree / path.relative_to(ROOT)
            target.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(path, target)


@dataclass
class Played:
    sums: str
    text: str = ""
    failure: str = ""

    @cached_property
    def runs(self) -> dict[str, tuple[str, int]]:
        """Maps the name of each run to its hash and its number of lines."""
        return {name: (digest, int(lines)) for name, digest, lines in map(str.split, self.sums.splitlines())}


def cached(old: Version, suite: Suite, kind: str, compute: Callable[[], str]) -> str:
    """Returns a result of the old version, which also depends on the check itself and on Go."""
    key = hashlib.sha256(repr(suite).encode() + execute([GO, "version"], ROOT))
    for path in [SCRIPT, *hook_files()]:
        key.update(path.read_bytes())
    path = CACHE / str(old.commit) / f"{suite.name}-{key.hexdigest()[:16]}.{kind}"
    if not path.exists():
        text = compute()
        path.parent.mkdir(parents=True, exist_ok=True)
        partial = path.with_suffix(f".{os.getpid()}")
        partial.write_text(text)
        partial.replace(path)
    return path.read_text()


def play_old(old: Version, suite: Suite, paths: str) -> str:
    played = old.play(suite, paths)
    if played.failure:
        raise CheckError(f"{suite.name} fails in {old.name}:\n{played.failure}")
    if not played.runs:
        raise CheckError(f"{suite.name} has no transcript in {old.name}")
    if suite.seeds or suite.search:
        expected = suite.seeds or len(paths.split())
        if len(played.runs) != expected:
            raise CheckError(f"{suite.name} has {len(played.runs)} transcripts in {old.name}, not {expected}")
    return played.sums


def show_difference(before: str, after: str) -> None:
    """Prints where two texts begin to differ. What follows is mostly a consequence."""
    a, b = before.splitlines(), after.splitlines()
    first = common_prefix(a, b)
    start, end = max(0, first - 4), first + 40
    print(f"  line {first + 1}")
    for heading in ("scenario ", "handle ", "step "):
        earlier = [line for line in a[:first] if line.startswith(heading)]
        if earlier:
            print(f"  after: {earlier[-1][:200]}")
    diff = list(difflib.unified_diff(a[start:end], b[start:end], n=4))
    for line in diff[3:17]:
        print("  " + line[:200].rstrip() + ("..." if len(line) > 200 else ""))
    if first < min(len(a), len(b)):
        column = common_prefix(a[first], b[first])
        if column > 150:
            print(f"  at column {column + 1}:")
            print(f"  -...{a[first][column - 100 : column + 100]}")
            print(f"  +...{b[first][column - 100 : column + 100]}")


def common_prefix(a: Sequence[str], b: Sequence[str]) -> int:
    shorter = min(len(a), len(b))
    return next((i for i in range(shorter) if a[i] != b[i]), shorter)


def compare_run(old: Version, work: Version, suite: Suite, run: str, expected: tuple[str, int] | None = None) -> bool:
    """Plays one run in both versions, shows any difference, and reports whether they agree."""
    before, after = old.play(suite, "", run), work.play(suite, "", run)
    if not before.text:
        raise CheckError(f"{suite.name} has no run {run} in {old.name}\n{before.failure}")
    if expected and before.runs[run] != expected:
        print(f"  {run} is not deterministic: {old.name} differs from itself")
    if before.text == after.text:
        if after.failure:
            raise CheckError(f"{run} fails in {work.name}:\n{after.failure}")
        print(f"  {run}: {before.runs[run][1]:,} lines, the same when played alone")
        return True
    print(f"  {run} differs (- {old.name}, + {work.name})")
    show_difference(before.text, after.text)
    CACHE.mkdir(parents=True, exist_ok=True)
    for side, played in {"old": before, "new": after}.items():
        (CACHE / f"{suite.name}.{side}.txt").write_text(played.text)
    print(f"  transcripts: {os.path.relpath(CACHE / suite.name)}.{{old,new}}.txt")
    print(f"  to repeat: {shlex.join([sys.argv[0], old.name, '--suite', suite.name, '--run', run])}")
    return False


def compare_suite(old: Version, work: Version, suite: Suite, totals: Counter[str]) -> None:
    start = time.monotonic()
    paths = cached(old, suite, "paths", lambda: old.list_paths(suite)) if suite.search else ""
    before = Played(cached(old, suite, "sums", lambda: play_old(old, suite, paths)))
    after = work.play(suite, paths)
    if not before.runs or not after.runs:
        raise CheckError(f"{suite.name} has no transcript\n{after.failure}")

    differing = [run for run, result in before.runs.items() if after.runs.get(run) != result]
    lines = sum(count for _, count in before.runs.values())
    totals.update(runs=len(before.runs), lines=lines, differing=len(differing), failed=bool(after.failure))
    verdict = f"{len(differing):,} DIFFER" if differing else "same"
    print(f"{suite.name:14}{len(before.runs):8,} runs{lines:13,} lines{time.monotonic() - start:6.0f} s  {verdict}")
    for what, runs in {
        "differing": [run for run in differing if run in after.runs],
        f"missing in {work.name}": [run for run in differing if run not in after.runs],
        "new, so not compared": [run for run in after.runs if run not in before.runs],
    }.items():
        if runs:
            print(f"  {what} ({len(runs):,}): {' '.join(runs[:5])}{' ...' if len(runs) > 5 else ''}")
    if after.failure:
        print(f"  tests FAIL in {work.name}:")
        for line in after.failure.splitlines()[:10]:
            print("    " + line[:200])
    if differing:
        shortest = min(differing, key=lambda run: (run not in after.runs, before.runs[run][1]))
        compare_run(old, work, suite, shortest, before.runs[shortest])


def report_coverage(work: Version) -> None:
    statements, reached = {}, set()
    for profile in work.folder.glob("*/coverage"):
        for line in profile.read_text().splitlines()[1:]:
            block, length, count = line.split()
            if "transcript_hook.go" not in block:
                statements[block] = int(length)
                if count != "0":
                    reached.add(block)
    total: Counter[str] = Counter()
    covered: Counter[str] = Counter()
    for block, size in statements.items():
        for name in (block.partition(":")[0].removeprefix(MODULE + "/"), "total"):
            total[name] += size
            covered[name] += size if block in reached else 0
    print("statements that were played, by file if below 80 %:")
    for name in sorted(total):
        if name == "total" or covered[name] < 0.8 * total[name]:
            print(f"  {name:45}{100 * covered[name] / total[name]:5.1f} % of {total[name]}")
    profile = CACHE / "coverage.out"
    rows = [f"{block} {size} {int(block in reached)}\n" for block, size in statements.items()]
    profile.write_text("mode: set\n" + "".join(rows))
    print(f"profile: {os.path.relpath(profile)}")


def parse_arguments() -> argparse.Namespace:
    names = [suite.name for suite in suites(1, full=True)]
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("commit", metavar="COMMIT")
    parser.add_argument("seeds", metavar="SEEDS", type=int, nargs="?", default=20, help="of each seeded suite (20)")
    parser.add_argument("--full", action="store_true", help="add the slow suites, and a third fault to the search")
    parser.add_argument("--faults", type=int, help="how many faults the search combines (2)")
    parser.add_argument("--suite", action="append", choices=names, help="play only this suite; may be repeated")
    parser.add_argument("--run", help="play only this run of the suite, such as TestSimulation/7")
    parser.add_argument("--cover", action="store_true", help="list the files with less than 80%% statement coverage")
    args = parser.parse_args()
    if args.seeds < 1:
        parser.error("SEEDS must be at least 1")
    if args.run and len(args.suite or []) != 1:
        parser.error("--run needs one --suite")
    return args


def check(args: argparse.Namespace, folder: Path) -> int:
    commit = execute(["git", "rev-parse", "--verify", args.commit + "^{commit}"], ROOT).decode().strip()
    old, work = Version(commit, folder / "old"), Version(None, folder / "work", args.cover)
    work.copy()  # now, so that later edits do not count
    chosen = suites(args.seeds, args.full)
    if args.suite:
        by_name = {suite.name: suite for suite in suites(args.seeds, full=True) + chosen}
        chosen = [by_name[name] for name in args.suite]
    if args.faults:
        chosen = [replace(suite, faults=args.faults) if suite.search else suite for suite in chosen]
    if args.run:
        return 0 if compare_run(old, work, chosen[0], args.run) else 1

    totals: Counter[str] = Counter()
    for suite in chosen:
        compare_suite(old, work, suite, totals)
    if args.cover:
        report_coverage(work)
    counts = f"{totals['runs']:,} runs and {totals['lines']:,} lines"
    print(f"{counts} compared with {old.name}: {totals['differing']:,} runs differ")
    if totals["differing"]:
        return 1
    if totals["failed"]:
        raise CheckError(f"tests fail in {work.name}")
    return 0


def main() -> int:
    args = parse_arguments()
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(line_buffering=True)
    try:
        with tempfile.TemporaryDirectory(prefix="same-behavior-") as folder:
            return check(args, Path(folder))
    except (CheckError, OSError) as error:
        print(f"same-behavior: {error}", file=sys.stderr)
        return 2


if __name__ == "__main__":
    sys.exit(main())
