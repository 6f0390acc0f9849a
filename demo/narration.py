"""The demo's output. PRINTED holds all lines, and SHOWN the excerpt that the documentation reproduces."""

import time

BEGIN = time.monotonic()
PRINTED: list[str] = []
SHOWN: list[str] = []


def tell(line: str) -> None:
    print(line, flush=True)
    PRINTED.append(line)


def chapter(title: str) -> None:
    tell("")
    tell(f"[{time.monotonic() - BEGIN:5.1f} s] {title}")


def say(text: str) -> None:
    for line in text.rstrip().split("\n"):
        tell("  " + line if line else "")


def say_rows(checked: dict[str, int]) -> None:
    say(f"rows acknowledged to the client {checked['acknowledged']}, present "
        f"{checked['present']}, lost {checked['lost']}, duplicated {checked['doubled']}")
