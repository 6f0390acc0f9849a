"""Turns the output and exit status of a job into test results. A job that dies has failed, whatever it printed."""

import re
from pathlib import Path

from .job import Job, Result

SKIP_STATUS = 77
CLOSING = re.compile(r"(?:\w+: )?(\d+) passed, (\d+) failed(?:, (\d+) skipped)?$")
# A counted job prints "NAME ..." and later an indented verdict, or both in one line.
BEGUN = re.compile(r"(\S.*) \.\.\.$")
ENDED = re.compile(r"  (passed|FAILED|skipped)\b:? ?(.*)")
ONE_LINE = (re.compile(r"(?P<verdict>ok|FAIL|FAILED) +(?P<test>\S[^:(]*?)(?: ?\(|:|$)"),
            re.compile(r"(?P<test>[a-z][\w .-]*): (?P<verdict>ok|FAILED|wrong|)(?: \(|$)"))
VERDICTS = {"ok": "passed", "passed": "passed", "skipped": "skipped"}
CMOCKA_SKIP = re.compile(r"^\[ RUN +\] (.+)\n((?:[^[\n].*\n)*)\[  SKIPPED \] \1$", re.M)
UNITTEST_SKIP = re.compile(r"^(\w+) \(\S+\)(?:\n.*)? \.\.\. skipped ['\"](.*)['\"]$", re.M)
UNITTEST_SKIPS = re.compile(r"^OK \(skipped=\d+", re.M)
# The summaries of cmocka, unittest and the programs that count their own tests.
PASSED = re.compile(r"^(?:\[=+\] .*\b[1-9]\d* test\(s\) run|Ran [1-9]\d* tests? in .*\n\nOK|OK \(skipped="
                    r"|[1-9]\d* passed, 0 failed)", re.M)
FAILED = re.compile(r"^(?:\[  FAILED  \]|FAILED \(|\d+ passed, [1-9]\d* failed)", re.M)
CMOCKA_BEGUN = re.compile(r"^\[=+\] .*Running \d+ test", re.M)
CMOCKA_ENDED = re.compile(r"^\[=+\] .*test\(s\) run", re.M)
# Also from a child process, whose exit status the test may not check.
SANITIZER = re.compile(r"^.*(?:ERROR: \w+Sanitizer|: runtime error: ).*$", re.M)

Lines = list[tuple[float, str]]     # Each line with its time since the start of the job.


def named_tests(job: Job, lines: Lines) -> list[Result]:
    found, begun, since = [], "", 0.0
    for at, line in lines:
        if (match := BEGUN.match(line)) and (not job.tests or match[1] in job.tests):
            begun = match[1]
            continue
        if begun and (match := ENDED.match(line)):
            test, verdict, reason = begun, match[1], match[2]
        elif not begun and (match := ONE_LINE[0].match(line) or ONE_LINE[1].match(line)):
            test, verdict, reason = match["test"], match["verdict"], line
        else:
            continue
        result = VERDICTS.get(verdict, "failed")
        found.append(Result(f"{job.name}:{test}", result, round(at - since, 2), "" if result == "passed" else reason))
        begun, since = "", at
    missing = [test for test in job.tests if not any(r.test == f"{job.name}:{test}" for r in found)]
    return found + [Result(f"{job.name}:{test}", "failed", 0, "did not finish") for test in missing]


def skipped_cases(job: Job, text: str) -> list[Result]:
    """A program that skips only some of its cases still exits with 0."""
    cases = CMOCKA_SKIP.findall(text) + UNITTEST_SKIP.findall(text)
    if not cases and (UNITTEST_SKIPS.search(text) or "[  SKIPPED ]" in text):
        cases = [("some cases", "")]
    return [Result(f"{job.name}:{case}", "skipped", 0, reason.strip() or "no reason given") for case, reason in cases]


def lacks_summary(job: Job, text: str) -> bool:
    """A program named test_* can exit with 0 too early, for example if the code under test calls exit()."""
    if not any(Path(word).name.startswith("test_") for word in job.argv):
        return False
    unfinished = len(CMOCKA_BEGUN.findall(text)) != len(CMOCKA_ENDED.findall(text))
    return unfinished or not PASSED.search(text) or bool(FAILED.search(text))


def results_of(job: Job, status: int, lines: Lines, seconds: float) -> list[Result]:
    text = "\n".join(line for _, line in lines)
    last = text.strip().rpartition("\n")[2]
    failure = Result(job.name, "failed", seconds, f"exit status {status}: {last}")
    if report := SANITIZER.search(text):
        return [Result(job.name, "failed", seconds, report[0])]
    if status == SKIP_STATUS and not any(one.result == "failed" for one in named_tests(job, lines)):
        return [Result(job.name, "skipped", seconds, last or "no reason given")]
    if not job.counted:
        if not status and lacks_summary(job, text):
            return [Result(job.name, "failed", seconds, f"exit status 0 without a summary of passed tests: {last}")]
        return [failure] if status else [Result(job.name, "passed", seconds), *skipped_cases(job, text)]
    found, closing = named_tests(job, lines), CLOSING.match(last)
    failed = sum(r.result == "failed" for r in found)
    if not closing or not found or int(closing[2]) > failed or status not in (0, bool(failed)):
        found.append(failure)
    return found
