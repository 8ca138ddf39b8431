"""Generates histories, records each under Kafka's controller and under ours, and compares them.

Exit codes: 0 only known differences; 1 another difference was recorded twice; 2 usage, or no verdict.
"""

import argparse
import os
import subprocess
import sys
import textwrap
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from queue import SimpleQueue

from check import Verdict, check
from compare import summary
from export import export
from record import BrokeOff, Recorder
from recording import RELEASES, History

ROOT = Path(__file__).resolve().parents[2]
JARS = Path(os.environ.get("ZKC_JARS", ROOT / ".cache/jars")).resolve()
JUDGE = ROOT / ".cache/bin/judge"


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python3 conformance/histories", description=__doc__)
    add = parser.add_argument
    add("--seed", type=int, default=1, help="the first seed (1)")
    add("--count", type=int, default=1, help="seeds for each protocol version (1)")
    add("--protocol", choices=list(RELEASES), help="only this protocol version")
    add("--program", type=Path, default=ROOT / "bin/zkcontroller", help="our program (bin/zkcontroller)")
    add("--out", type=Path, default=ROOT / ".cache/histories", help="the folder for recordings (.cache/histories)")
    add("--only-ours", action="store_true", help="do not run Kafka, but use its recordings in --out")
    add("--export", type=Path, metavar="FOLDER", help="write each history that passes for the replay in Go")
    add("--parallel", type=int, default=3, help="histories at a time; each takes 100 ports (3)")
    add("--port", type=int, default=22000, help="the first port (22000)")
    add("--quiet", type=float, default=0.5, help="seconds without a change before a snapshot (0.5)")
    args = parser.parse_args()
    if min(args.count, args.parallel, args.quiet) <= 0:
        parser.error("--count, --parallel and --quiet must be positive")
    if not args.program.is_file():
        parser.error(f"{args.program} is missing; run make build")
    return args


def report(history: History, verdict: Verdict) -> str:
    lines = [f"{history}: {summary([verdict.comparison])}"]
    for (number, name), text in sorted((verdict.first.unexplained | verdict.comparison.unexplained).items()):
        how_often = "DIFFERS in both recordings" if (number, name) in verdict.confirmed else "differs in one of two"
        step = textwrap.shorten("; ".join(verdict.kafka[number].lines), 200)
        lines += [f"  {name} {how_often}, in step {number}: {step}", textwrap.indent(text, "    ")]
    return "\n".join(lines)


def run(history: History, args: argparse.Namespace, ports: SimpleQueue[int]) -> Verdict | None:
    recorder = Recorder(JUDGE, args.program.resolve(), JARS, ports.get(), args.quiet)
    try:
        verdict = check(history, recorder, args.out / str(history), args.only_ours)
    except (BrokeOff, OSError) as error:
        print(f"{history}: {error}", flush=True)
        return None
    finally:
        ports.put(recorder.port)
    print(report(history, verdict), flush=True)
    if args.export and not verdict.comparison.unexplained:
        args.export.mkdir(parents=True, exist_ok=True)
        (args.export / f"{history}.txt").write_text(export(history, verdict.kafka, verdict.ours, verdict.comparison))
    return verdict


def main() -> int:
    args = parse_arguments()
    fetch = [str(ROOT / "scripts/jars.sh"), str(JARS), "2.4.1", *sorted(set(RELEASES.values()))]
    build = [os.environ.get("GO", "go"), "build", "-C", str(ROOT / "conformance"), "-o", str(JUDGE), "./judge"]
    if subprocess.call(fetch) or subprocess.call(build):
        return 2

    protocols = [args.protocol] if args.protocol else list(RELEASES)
    histories = [History(protocol, args.seed + n) for n in range(args.count) for protocol in protocols]
    ports: SimpleQueue[int] = SimpleQueue()
    for n in range(args.parallel):
        ports.put(args.port + 100 * n)
    with ThreadPoolExecutor(args.parallel) as pool:
        verdicts = [verdict for verdict in pool.map(lambda history: run(history, args, ports), histories) if verdict]

    results = [verdict.comparison for verdict in verdicts]
    for rule, count in sum((result.known for result in results), Counter[str]()).most_common():
        print(f"known: {count:4} {rule}")
    print(f"recordings are in {args.out}")
    passed = sum(not result.unexplained for result in results)
    print(f"{passed} of {len(histories)} histories pass; {summary(results)}")
    if any(verdict.confirmed for verdict in verdicts):
        return 1
    return 0 if passed == len(histories) else 2


if __name__ == "__main__":
    sys.exit(main())
